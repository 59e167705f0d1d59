using Orchestrator.Client.Convergence;
using Orchestrator.Client.Legacy;

namespace Orchestrator.Tests.Unit.Convergence;

public sealed class CanaryWaitTests
{
    [TestCase(3, "running", false)]
    [TestCase(3, "running starting", false)]
    [TestCase(3, "running running", true)]
    [TestCase(2, "running running", false)]
    [TestCase(1, "running", true)]
    [TestCase(0, "running", false)]
    public void Scaling_waits_for_the_replicas_beside_a_canary(int replicas, string oldTasks, bool isDone)
    {
        var seen = new ServiceSnapshot("web", ServiceKind.Replicated, replicas)
        {
            UpdateState = "paused",
            IsCanary = true,
            Nodes = new Dictionary<string, string> { ["n"] = "node" },
            Tasks = [new(1, "n", "running", "running")],
            Outdated = [.. oldTasks.Split(' ').Select((state, at) => new ObservedTask(at + 2, "n", state, "running"))],
        };
        var verdict = new ConvergenceTracker(isRollback: false) { AwaitsReplicas = true }
            .Evaluate(seen, ProgressEvaluator.Evaluate(seen), DateTimeOffset.UnixEpoch);
        Assert.That(verdict.Kind, Is.EqualTo(isDone ? RolloutPhase.Converged : RolloutPhase.Waiting));
    }
}
