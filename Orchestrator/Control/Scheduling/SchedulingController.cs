using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling;

/// <summary>Places waiting tasks whenever something changed that could let one fit.</summary>
public sealed class SchedulingController : IController
{
    private const string Pending = "pending";

    /// <summary>
    /// Assignments proposed together, by their rows: one that lost its race costs only its part another look, and no
    /// log entry grows without bound. Smaller ones cost more: each names its nodes, and copies what it changes.
    /// </summary>
    private const int PartBytes = 4 << 20;

    /// <summary>Of an assigned task; ids, moments and a message of ours.</summary>
    private const int RowBytes = 400;

    private const int AttemptBytes = 16;

    /// <summary>The id of a network, and the longest addresses of both families.</summary>
    private const int AddressBytes = 90;

    /// <summary>A node whose row has changed voids the part.</summary>
    private const int MostNodesInOnePart = 2000;

    /// <summary>Reasons proposed together; they may be long.</summary>
    private const int MostReasonsInOnePart = 500;

    private readonly Scheduler _scheduler = new() { StackDelay = TimeSpan.FromSeconds(2) };

    /// <summary>Since the last decision; at first it is not known what did.</summary>
    private WakeEvents _happened = WakeEvents.All;

    private StateSnapshot _decidedOn = StateSnapshot.Empty;
    private ImmutableArray<Placed> _lastPlaced = [];

    public string Name => "scheduler";

    public TableSet Watches { get; } = new(
        Table.Clusters, Table.Nodes, Table.Services, Table.Tasks, Table.Networks, Table.Containers, Table.Volumes,
        Table.Standalones, Table.Namespaces, Table.Placements, Table.GatewaySettings);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        if (!change.Snapshot.HasUnplacedTasks)
            return [];
        if (change.Keys is not { } keys)
        {
            _happened = WakeEvents.All;
            return [Pending];
        }
        var isNew = false;
        foreach (var key in keys)
        {
            if (key.Table == Table.Tasks)
            {
                var (task, old) = (change.Snapshot.Task(new(key.Key)), before.Task(new(key.Key)));
                isNew |= SchedulingEvents.StartsWaiting(task, old);
                _happened |= SchedulingEvents.OfTask(task, old);
            }
            else
                _happened |= SchedulingEvents.Of(key, change.Snapshot, before);
            // What was there when it was decided may have gone and come back between the two.
            if (_decidedOn.Index > before.Index)
                _happened |= SchedulingEvents.Of(key, change.Snapshot, _decidedOn);
            if (SchedulingEvents.IsLabelledOtherwise(key, change.Snapshot, before))
                isNew |= _scheduler.Forget(new ServiceId(key.Key));
        }
        return isNew || (_happened & _scheduler.Awaited) != 0 ? [Pending] : [];
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        // What was placed and could not be written has held room that others were refused for.
        if (!_lastPlaced.All(placed => context.State.Task(placed.Task.Id)?.NodeId == placed.Node.Id))
            _happened = WakeEvents.All;
        var decision = _scheduler.Decide(
            context.State, context.Now, seed: context.State.Index, _happened, usage: context.Usage);
        (_happened, _decidedOn, _lastPlaced) = (WakeEvents.None, context.State, decision.Placed);
        var placed = InParts(decision.Placed).Select(part => Assign(part, context.Now));
        var preempted = decision.Preempted.Select(made => Evict(made, RefusalOf(made.For, decision), context.Now));
        var making = decision.Preempted.Select(made => made.For.Id).ToHashSet();
        var refused = decision.Refused
            .Where(refusal => (refusal.Task.Status.Error != refusal.Reason
                || refusal.Task.Nomination != refusal.Nomination) && !making.Contains(refusal.Task.Id))
            .Chunk(MostReasonsInOnePart)
            .Select(part => Explain(part, context.Now));
        return new ControllerDecision([.. placed, .. preempted, .. refused], decision.WakeAt);
    }

    private static IEnumerable<ImmutableArray<Placed>> InParts(ImmutableArray<Placed> placed)
    {
        var (start, bytes) = (0, 0);
        var nodes = new HashSet<Node>(ReferenceEqualityComparer.Instance);
        for (var at = 0; at < placed.Length; at++)
        {
            bytes += RowBytes + (AttemptBytes * (placed[at].Task.Restart?.Attempts.Length ?? 0))
                + (AddressBytes * placed[at].Addresses.Length) + (RowBytes * placed[at].Volumes.Length);
            nodes.Add(placed[at].Node);
            if (bytes < PartBytes && nodes.Count < MostNodesInOnePart && at + 1 < placed.Length)
                continue;
            yield return placed[start..(at + 1)];
            (start, bytes) = (at + 1, 0);
            nodes.Clear();
        }
    }

    /// <summary>
    /// Holds only for the nodes as they were: one that was drained or removed meanwhile gets nothing.
    /// </summary>
    private static Transaction Assign(ImmutableArray<Placed> part, DateTimeOffset now)
    {
        var status = new TaskStatus
        {
            State = TaskState.Assigned, Timestamp = now, Message = "scheduler assigned task to node",
        };
        var nodes = part.Select(placed => placed.Node).Distinct<Node>(ReferenceEqualityComparer.Instance)
            .Select(Change.Require);
        var tasks = part.Select(placed => Change.Update(placed.Task with
        {
            NodeId = placed.Node.Id,
            Grant = placed.Grant,
            Nomination = null,
            IsIsolated = placed.Volumes.Any(DumpLoads.IsLoading),
            Addresses = placed.Addresses,
            Meta = placed.Task.Meta.Touched(now),
            Status = status,
        }));
        // Of a volume that several tasks share, the row with the most slots is the newest.
        var volumes = part.Where(placed => !placed.Volumes.IsEmpty).SelectMany(placed => placed.Volumes)
            .GroupBy(volume => volume.Key).Select(rows => VolumeDraft.ChangeOf(rows.MaxBy(row => row.Slots.Length)!));
        return new Transaction { Changes = [.. nodes, .. volumes, .. tasks] };
    }

    /// <summary>Nobody is pushed out for a task that waits no more, or for a node that is not what it was.</summary>
    private static Transaction Evict(Preempted made, Refused refused, DateTimeOffset now) => new()
    {
        Changes =
        [
            Change.Require(made.Node),
            WithReason(refused, now),
            .. made.Victims.Select(Change.Update),
        ],
    };

    private static Refused RefusalOf(ServiceTask task, SchedulingDecision decision) =>
        decision.Refused.First(refused => refused.Task.Id == task.Id);

    private static Transaction Explain(Refused[] part, DateTimeOffset now) =>
        new() { Changes = [.. part.Select(refused => WithReason(refused, now))] };

    /// <summary>It waits since the moment that its status has, whatever the reason is meanwhile.</summary>
    private static Change WithReason(Refused refused, DateTimeOffset now) => Change.Update(refused.Task with
    {
        Meta = refused.Task.Meta.Touched(now),
        Status = refused.Task.Status with { Error = refused.Reason },
        Nomination = refused.Nomination,
    });
}
