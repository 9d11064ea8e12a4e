/** The service {@code admin}: the admin endpoint with its page, and their client. Preview. */
@SuppressWarnings("module") // the launcher is built later
module nokv.admin {
  requires nokv.runtime;
  requires transitive nokv.service;
  requires java.management;
  requires jdk.httpserver;
  requires nokv.maps;
  requires nokv.metrics;
  requires nokv.net;
  requires org.slf4j;

  exports nokv.admin to nokv.launcher;
  exports nokv.admin.client;
  exports nokv.admin.text to nokv.launcher;

  provides nokv.service.ServiceProvider with nokv.admin.AdminProvider;
}
