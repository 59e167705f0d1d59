using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>
/// A voluntary stop must pass the AvailabilityGate: through TaskPlan.TryStop, VolumeHolds.Stop or a gentle eviction.
/// Add a file to a list here only if its stops cannot wait.
/// </summary>
public sealed class TaskStopTests
{
    [Test]
    public void Only_listed_code_evicts_tasks() => Assert.That(
        FilesWith(@"\.Evicted\(|\bEviction = (?!null)|new Eviction\b"),
        Is.EquivalentTo(
        [
            "ServiceTask", "TaskPlan", // the mechanism
            "Suspensions", "SuspensionController", // after the gate
            "Rebalancer", "NodeController", // gentle evictions, and nodes that no longer fit
            "Preemptions", "NodeOccupants", "SchedulingController", // priorities and guarantees of queues
            "MemoryVictims", // the kernel would kill a task otherwise
            "DependencyController", // the gate has counted sidecars with their owner
            "TaskEndpoints", // the user has deleted the pod
            "VolumeWrites", // the user has discarded the data
            "DumpLoads", // an isolated task has no clients
            "VolumeRecovery", // the task writes to an outdated copy
        ]));

    [Test]
    public void Only_listed_steps_of_a_reconciliation_stop_tasks_without_the_gate() => Assert.That(
        FilesWith(@"\.Desire\((?!successor,)[^;]*TaskState\.(Shutdown|Remove)|\.Dismiss\("),
        Is.EquivalentTo(
        [
            "Scaling", "Removal", "Coverage", "JobTasks", // the slot is no longer wanted
            "Replacement", "Failover", // the task has ended, was evicted, or has lost its node
        ]));

    [Test]
    public void Only_VolumeHolds_stops_tasks_for_a_hold() => Assert.That(
        FilesWith(@"StopsTasks = true|\.StopUsers\("), Is.EqualTo(["VolumeHolds"]));

    private static string[] FilesWith(string pattern) =>
    [
        .. SourceTree.Product.Where(file => Regex.IsMatch(file.Text, pattern))
            .Select(file => Path.GetFileNameWithoutExtension(file.Path)),
    ];
}
