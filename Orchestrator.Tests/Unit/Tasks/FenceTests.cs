using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class FenceTests : IDisposable
{
    private static readonly Assignment Exclusive =
        Assignments.Of(1) with { ServiceLabels = StringMap.Empty.Add(ServiceOptions.Exclusive.Label, "true") };

    private readonly CancellationTokenSource _stop = new();
    private HostUptime _now;
    private WorkerRig _rig = null!;
    private ManagerLease _lease = null!;
    private Fence _fence = null!;
    private Task _watching = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _now = new HostUptime("boot", TimeSpan.FromHours(1));
        _rig = await new WorkerRig().StartAsync();
        _lease = new ManagerLease("/nowhere/lease", () => _now, NullLogger.Instance);
        _fence = new Fence(_rig.Context, _rig.Runners, _lease);
        _watching = _fence.RunAsync(_stop.Token);
    }

    [TearDown]
    public async Task EndAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _rig.DisposeAsync();
    }

    public void Dispose() => _stop.Dispose();

    [Test]
    public async Task An_exclusive_task_starts_with_a_lease_and_stops_when_it_expires()
    {
        Assign(Exclusive, Assignments.Of(2));
        await _rig.UntilAsync(2, TaskState.Running);
        await _rig.UntilAsync(1, TaskState.Ready);
        RenewLease(1);
        await _rig.UntilAsync(1, TaskState.Running);

        // The host is suspended: its uptime advances, but the timer clock does not.
        _now = _now with { Time = _now.Time + ExclusiveServices.Lease };
        _fence.Check();

        await _rig.UntilAsync(1, TaskState.Orphaned);
        Assert.That(_rig.StatusOf(1)!.Error, Is.EqualTo("stopped by its node: no manager was reachable for 10 s"));
        Assert.That(_rig.StatusOf(2)!.State, Is.EqualTo(TaskState.Running), "it is not exclusive");

        RenewLease(2);
        Assign(Exclusive);
        Assert.That(_rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Orphaned), "an end is final");
    }

    [Test]
    public async Task A_lease_does_not_revive_a_held_task_that_was_deleted()
    {
        Assign(Exclusive);
        await _rig.UntilAsync(1, TaskState.Ready);
        var runner = _rig.Runners.Find(Exclusive.TaskId)!;
        var engine = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _rig.Runtime.Before = (_, _) => engine.Task; // the container's removal is still in progress

        Assign();
        RenewLease(1);

        var task = runner.View.Task;
        engine.SetResult();
        Assert.That((task.IsDeleted, task.Assignment.Desired), Is.EqualTo((true, TaskState.Ready)));
    }

    private void Assign(params Assignment[] tasks)
    {
        _rig.Worker.Apply(_fence.Hold(Assignments.Complete(1, tasks)));
        _fence.Check();
    }

    private void RenewLease(ulong number)
    {
        _lease.OnRenewalSent(number);
        Assert.That(_lease.Acknowledge(number));
        _fence.StartHeldTasks();
    }
}
