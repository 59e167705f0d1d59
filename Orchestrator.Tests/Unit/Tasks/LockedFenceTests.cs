using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class LockedFenceTests
{
    private string _directory = "";

    [SetUp]
    public void SetUp() => _directory = Directory.CreateTempSubdirectory("fence").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(_directory, recursive: true);

    [Test]
    public async Task Only_running_exclusive_tasks_are_stopped_and_marked_after_the_lease()
    {
        var now = new HostUptime("boot", TimeSpan.FromHours(1));
        var lease = new ManagerLease(Path.Combine(_directory, ManagerLease.FileName), () => now, NullLogger.Instance);
        lease.OnRenewalSent(1);
        lease.Acknowledge(1);
        var files = new ExclusiveTaskFiles(_directory, NullLogger.Instance);
        files.Save([Record(2, exclusive: false)]);
        Assert.That(Directory.GetFiles(_directory), Has.Length.EqualTo(1), "no file without an exclusive task");
        ImmutableArray<TaskRecord> tasks = [Record(1, exclusive: true), Record(2, exclusive: false), Record(3, exclusive: true)];
        files.Save(tasks);
        await using var runtime = new FakeRuntime(TimeProvider.System);
        foreach (var id in tasks.Select(task => task.Assignment.TaskId))
            runtime.Add(new ContainerObservation(FakeRuntime.ContainerIdOf(id), id, ContainerState.Running));
        runtime.Exit(Assignments.Id(3), 0);

        var fence = new LockedFence(_directory, () => now, TimeProvider.System, NullLogger.Instance);
        Assert.That((fence.HasTasks, fence.IsLeaseExpired), Is.EqualTo((true, false)));
        now = now with { Time = now.Time + ExclusiveServices.Lease };
        Assert.That(fence.IsLeaseExpired);
        runtime.Before = static (_, _) => throw new RuntimeException(RuntimeFailure.Unavailable, "the engine is down");
        Assert.That(await fence.TryStopAsync(runtime, CancellationToken.None), Is.False);
        runtime.Before = static (_, _) => Task.CompletedTask;
        Assert.That(await fence.TryStopAsync(runtime, CancellationToken.None));

        Assert.That(runtime.Containers.Single(task => task.State == ContainerState.Running).TaskId, Is.EqualTo(Assignments.Id(2)));
        Assert.That(files.MarkFenced(tasks).Single(task => task.Fenced.Length > 0).Assignment.TaskId, Is.EqualTo(Assignments.Id(1)));
    }

    private static TaskRecord Record(int number, bool exclusive) => new()
    {
        Assignment = Assignments.Of(number) with
        {
            ServiceLabels = exclusive ? StringMap.Empty.Add(ServiceOptions.Exclusive.Label, "true") : StringMap.Empty,
        },
    };
}
