using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Chooses tasks to move off overloaded (hot) nodes: highest load score first, then largest task.</summary>
/// <param name="services">the services that are scheduled by measured usage, and whose tasks may move</param>
internal sealed class HotNodeRelief(
    StateSnapshot state, RebalancingCycle cycle, RebalanceScope scope, IReadOnlyDictionary<ServiceId, Service> services,
    DateTimeOffset now)
{
    // Each attempted move reads all tasks of a service, so these constants limit the number of attempts.
    private const int MaxTasksPerNode = 8;
    private const int MaxFailedNodes = 32;

    private readonly HashSet<Candidate> _nodesWithoutMove = [];
    private int _failedNodes;

    /// <summary>Scores include planned and running moves, and use the lower load estimate to ignore spikes.</summary>
    public static IEnumerable<(Candidate Node, long Score)> HotNodes(CandidateTable table) => table.All
        .Where(node => node.Node.IsReady && node.Load!.Predictor.Sample is not null)
        .Select(node => (Node: node, Score: node.Load!.LowScoreWith(default)))
        .Where(hot => hot.Score >= LoadMove.HighLoad).OrderByDescending(hot => hot.Score);

    /// <returns>null if no move clearly lowers the load of a hot node</returns>
    public TaskMove? NextMove()
    {
        foreach (var (node, score) in HotNodes(cycle.Simulation.Nodes))
        {
            if (_failedNodes >= MaxFailedNodes)
                break;
            if (_nodesWithoutMove.Contains(node) || !scope.MayRelieve(node.Node.Id))
                continue;
            var tasks = LargestFirst(node, score);
            foreach (var task in tasks)
                if (cycle.MoveOffOverloaded(services[task.ServiceId], task, node) is { } move)
                    return move;
            _nodesWithoutMove.Add(node);
            _failedNodes += tasks.Length > 0 ? 1 : 0;
        }
        return null;
    }

    private ServiceTask[] LargestFirst(Candidate node, long score)
    {
        var (load, tasks) = (node.Load!, state.TasksOn(node.Node.Id));
        var found = new List<(ServiceTask Task, long ScoreAfter)>();
        foreach (var sample in load.Predictor.Sample!.Report.Tasks)
        {
            if (tasks.GetValueOrDefault(sample.TaskId.Value) is not { } task || !IsMovable(task))
                continue;
            var scoreAfter = load.LowScoreWithout(LoadVector.Of(sample.Rates));
            if (LoadMove.JustifiesRestart(score, scoreAfter, node.Allocated.Tasks))
                found.Add((task, scoreAfter));
        }
        // The largest tasks may fit on no other node, so the candidates are sampled evenly across all sizes.
        ServiceTask[] sorted = [.. found.OrderBy(move => move.ScoreAfter)
            .ThenBy(move => move.Task.Key, StringComparer.Ordinal).Select(move => move.Task)];
        var step = (sorted.Length + MaxTasksPerNode - 1) / MaxTasksPerNode;
        return [.. sorted.Where((_, at) => at % step == 0)];
    }

    /// <summary>Excludes recently started tasks, and those whose network or volumes another task uses.</summary>
    private bool IsMovable(ServiceTask task) => services.ContainsKey(task.ServiceId) && cycle.MayMove(task)
        && LoadPredictor.HasRunSince(task, now - scope.MinAge) && state.DependentTasksOf(task.Id).Count == 0;
}
