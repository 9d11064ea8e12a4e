package nokv.raftstore.txn.server;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.RegisterAccess;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

/** The commands that wait at a region that commits nothing have a bound, also those that renew leases. */
final class CommandAdmissionTest {
  private final CommandAdmission admission = new CommandAdmission(new ManualClock().environment(), 1);

  private boolean isAdmitted(CompletableFuture<Response> commit) {
    var renewal = RegisterAccess.newBuilder().setName(ByteString.copyFrom(new byte[100])).setSet(true);
    return !admission.run(Request.newBuilder().setRegister(renewal).build(), () -> commit).toCompletableFuture()
        .isCompletedExceptionally();
  }

  @Test
  void writesOfRegistersDoNotPileUpWithoutLimit() {
    var stalled = new CompletableFuture<Response>();
    for (int i = 0; i < 1000; i++) assertTrue(isAdmitted(stalled));
    for (int i = 0; i < 2000; i++) isAdmitted(stalled);
    assertFalse(isAdmitted(stalled));
    stalled.complete(Response.getDefaultInstance());
    assertTrue(isAdmitted(stalled));
  }
}
