using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Tests.Unit.Services;

public sealed class CrashLoopTests
{
    [TestCase(2, null)]
    [TestCase(3, "crash loop: 3 failures in a row, next start at 12:34:56 UTC; last: task: non-zero exit (137): out of memory")]
    public void A_task_reports_a_crash_loop_after_consecutive_failures(int failures, string? expected)
    {
        var plane = new ControlPlane();
        var id = plane.AddService("web", 0);
        var ended = new ServiceTask
        {
            Id = new TaskId("t0"), ServiceId = id, Revision = 1, Slot = 1, Desired = TaskState.Shutdown,
            Status = new() { State = TaskState.Failed, Error = "task: non-zero exit (137): out of memory" },
        };
        plane.Apply(Change.Create(ended));
        var task = ended with
        {
            Id = new TaskId("t1"),
            Desired = TaskState.Ready,
            Status = new(),
            Restart = new RestartRecord
            {
                Replaces = ended.Id,
                Failures = failures,
                NotBefore = new DateTimeOffset(2030, 1, 1, 12, 34, 56, TimeSpan.Zero),
            },
        };
        Assert.That(new TaskMapper(plane.State).ToDto(task).Status.Err, Is.EqualTo(expected));
    }
}
