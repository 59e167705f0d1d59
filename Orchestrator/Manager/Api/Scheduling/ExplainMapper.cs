using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Services;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Maps the results of <c>explain</c> to DTOs, whose field names are fixed by the released API.</summary>
internal static class ExplainMapper
{
    private const int MaxFailing = 5;

    public static ServiceExplanationDto ToDto(
        StateSnapshot state, Service service, PendingTasks? pending, Explanation nextPlacement,
        IReadOnlyList<FailingSlot> failing, IReadOnlyList<ServiceTask> unready) => new()
    {
        ServiceId = service.Id.Value,
        Name = service.Spec.Name,
        Waiting = pending?.Count ?? 0,
        WaitingSince = pending?.Since,
        Err = pending is null ? null : Wire.OrNull(pending.Reason),
        Next = ToDto(nextPlacement),
        Failing = Wire.ListOrNull([.. failing.Take(MaxFailing)], slot => ToDto(state, slot)),
        FailingTasks = failing.Count,
        Unready = Wire.ListOrNull(
            [.. unready.Take(MaxFailing)],
            task => new UnreadyTaskDto { Name = state.NameOf(task), Err = task.Status.Error }),
        UnreadyTasks = unready.Count,
        // The nodes on which a published port does not reach the service, for example because of a port conflict.
        Closed = Wire.ListOrNull(
            [.. ClosedPorts.Of(state, service).Take(Explanation.MaxRejectedShown)],
            item => new ClosedPortsDto { NodeId = item.Node.Id.Value, Name = NameOf(item.Node), Why = item.Reason }),
    };

    public static TaskExplanationDto ToDto(
        StateSnapshot state, ServiceTask task, NodeVerdict? verdict, Explanation? next, FailingSlot? failing) => new()
    {
        TaskId = task.Id.Value,
        Name = state.NameOf(task),
        State = task.Status.State.Name(),
        DesiredState = Restarts.DesiredOf(state, task).Name(),
        Since = task.Status.Timestamp,
        Err = Wire.OrNull(task.Status.Error),
        Node = verdict is null ? null : ToDto(verdict),
        Next = next is null ? null : ToDto(next), // where a pending task would be placed
        Failing = failing is null ? null : ToDto(state, failing),
    };

    private static FailingTaskDto ToDto(StateSnapshot state, FailingSlot slot) => new()
    {
        TaskId = slot.Failed?.Id.Value,
        Name = state.NameOf(slot.Newest),
        State = slot.Newest.Status.State.Name(),
        Times = slot.Failures,
        Since = slot.Failed?.Status.Timestamp,
        Node = state.Node(slot.Failed?.NodeId) is { } node ? NameOf(node) : slot.Failed?.NodeId?.Value,
        Err = Wire.OrNull(slot.Failed?.Status.Error ?? ""),
        Again = slot.RetryAt, // the end of the restart backoff
    };

    public static NodeExplanationDto ToDto(NodeExplanation explanation)
    {
        var (node, allocated) = (explanation.Node, explanation.Allocated);
        return new()
        {
            NodeId = node.Id.Value,
            Name = NameOf(node),
            State = node.Status.State.Name(),
            Since = node.Status.Since == default ? null : node.Status.Since,
            Availability = node.Spec.Availability.Name(),
            Tasks = allocated.Tasks,
            Reserved = ResourceMapper.ToDto(new NodeResources
            {
                NanoCpus = allocated.NanoCpus,
                MemoryBytes = allocated.MemoryBytes,
                Generic =
                    [.. allocated.Generic.Select(kind => new GenericResource { Kind = kind.Key, Count = kind.Value })],
            }),
            Capacity = ResourceMapper.ToDto(explanation.Capacity),
            Networks = new()
            {
                Err = ClosedPorts.ProblemOf(node),
                Encrypts = node.Description.Networking is { PublicKey.Length: > 0 },
                ClosedPorts = Wire.OrNull(node.Description.Networking?.PortConflicts ?? []),
            },
            Waiting = [.. explanation.Pending.Select(ToDto)],
            LeftOut = explanation.Omitted,
        };
    }

    public static PlacementPlanDto ToDto(PlacementPlan plan, IReadOnlyList<string>? warnings) => new()
    {
        Tasks = plan.Tasks,
        Placed = plan.Placed,
        Nodes = [.. plan.Nodes.Select(node => new PlannedNodeDto
        {
            NodeId = node.Node.Id.Value, Name = NameOf(node.Node), Tasks = node.Tasks,
        })],
        Next = ToDto(plan.Explanation),
        PushedOut = Wire.ListOrNull(plan.Preemptions, preempted => new PushedOutDto
        {
            NodeId = preempted.Node.Id.Value, Name = NameOf(preempted.Node), Tasks = preempted.Tasks,
        }),
        Warnings = warnings,
    };

    private static PlacementDecisionDto ToDto(Explanation explanation) => new()
    {
        Strategy = Wire.Name(explanation.Strategy),
        SpreadOver = Wire.OrNull(explanation.SpreadOver),
        TaskUsage = explanation.TaskUsage is not { } used ? null : new()
        {
            Cpus = used.Cpu,
            MemoryBytes = (long)used.Memory,
            NetworkBytesPerSecond = (long)Math.Max(used.NetworkIn, used.NetworkOut),
        },
        Nodes = explanation.Nodes,
        Fitting = explanation.EligibleCount,
        Alike = explanation.Tied,
        Best = [.. explanation.Best.Select(ToDto)],
        Refusals = [.. explanation.Rejections.Select(ToDto)],
        LeftOut = explanation.Nodes - explanation.Best.Length
            - explanation.Rejections.Sum(rejections => rejections.Shown.Length),
        Reason = Wire.OrNull(explanation.Reason),
    };

    private static WaitingServiceDto ToDto(PendingVerdict pending) => new()
    {
        ServiceId = pending.Tasks.Revision.ServiceId.Value,
        Name = pending.Tasks.Revision.Spec.Name,
        Tasks = pending.Tasks.Count,
        Since = pending.Tasks.Since,
        Verdict = ToDto(pending.Verdict), // whether the node passes the scheduler's filters for these tasks
    };

    private static FilterRefusalsDto ToDto(FilterRejections rejections) => new()
    {
        Filter = rejections.Filter,
        Nodes = rejections.Nodes,
        Summary = rejections.Summary,
        Wakes = rejections.RetryTriggers,
        Shown = [.. rejections.Shown.Select(ToDto)],
    };

    private static NodeVerdictDto ToDto(NodeVerdict verdict)
    {
        var dto = new NodeVerdictDto { NodeId = verdict.Node.Id.Value, Name = NameOf(verdict.Node) };
        return verdict switch
        {
            EligibleNode eligible => dto with { Fits = true, Score = ToDto(eligible.Score) },
            RejectedNode rejected => dto with
            {
                Filter = rejected.Filter, Detail = rejected.Detail, Remedy = rejected.Remedy,
                RemedyArguments = rejected.Remedy.StartsWith("swarmnet ", StringComparison.Ordinal)
                    ? [.. ShellWords.SplitPosix(rejected.Remedy).Skip(1)]
                    : null,
            },
        };
    }

    private static NodeScoreDto ToDto(NodeScore score) => new()
    {
        Failures = score.Failures,
        UnmetWishes = score.UnmetSoftConstraints,
        TasksInBranches = Wire.OrNull(score.TasksInDomains),
        TasksOfService = score.TasksOfService,
        ReservedPercent = score.ReservedPercent,
        Load = score.Load is not { } load ? null : new()
        {
            Percent = load.Percent,
            CpuPercent = load.CpuPercent,
            MemoryPercent = load.MemoryPercent,
            NetworkPercent = load.NetworkPercent,
            Replicas = load.Replicas,
            Weight = load.Weight,
            Estimated = load.IsEstimate,
        },
        Tasks = score.Tasks,
    };

    private static string NameOf(Node node) => RejectionDetails.NameOf(node);
}
