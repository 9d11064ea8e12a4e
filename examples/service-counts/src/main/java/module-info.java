module example.counts {
  requires nokv.service;

  provides nokv.service.ServiceProvider with example.counts.CountsProvider;
}
