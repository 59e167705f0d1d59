using Orchestrator.Manager.Clustering;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Builds Raft group views. Member 1 belongs to node n1, and so on.</summary>
internal static class ManagerViews
{
    /// <summary>Reachable voters whose nodes have the manager role. The first is the leader.</summary>
    public static ManagerView Voters(params ulong[] ids) => new()
    {
        Self = new MemberId(ids[0]),
        Membership = new Membership
        {
            Incarnation = 7, Members = [.. ids.Select(id => new Member(new MemberId(id), $"n{id}", $"10.0.0.{id}:2377", true))],
        },
        Nodes = ids.Select(id => Manager($"n{id}")).ToSortedMap(node => node.Id.Value),
        Reachable = [.. ids.Skip(1).Select(id => new MemberId(id))],
        CaughtUp = [.. ids.Skip(1).Select(id => new MemberId(id))],
        Stored = AllStored,
    };

    /// <summary>Every member has stored the nodes, whose version is 1.</summary>
    public static ImmutableSortedDictionary<MemberId, ulong> AllStored =>
        Enumerable.Range(1, 20).ToImmutableSortedDictionary(id => new MemberId((ulong)id), _ => 1UL);

    public static Node Manager(string id) => new()
    {
        Id = new NodeId(id), Meta = new ObjectMeta { Version = 1 }, Spec = new NodeSpec { Role = NodeRole.Manager },
    };

    public static ManagerView WithLearner(this ManagerView view, ulong id, string node, bool isReachable = true) => view with
    {
        Membership = view.Membership.Add(new MemberId(id), node, $"10.0.0.{id}:2377"),
        Nodes = view.Nodes.ContainsKey(node) ? view.Nodes : view.Nodes.SetItem(node, Manager(node)),
        Reachable = isReachable ? view.Reachable.Add(new MemberId(id)) : view.Reachable,
        CaughtUp = isReachable ? view.CaughtUp.Add(new MemberId(id)) : view.CaughtUp,
    };

    public static ManagerView Away(this ManagerView view, params ulong[] ids) => view with
    {
        Reachable = view.Reachable.Except(ids.Select(id => new MemberId(id))),
        CaughtUp = view.CaughtUp.Except(ids.Select(id => new MemberId(id))),
    };

    /// <summary>Sets the desired role of the nodes to worker.</summary>
    public static ManagerView Demoted(this ManagerView view, params ulong[] ids) => view with
    {
        Nodes = view.Nodes.SetItems(ids.Select(id => KeyValuePair.Create($"n{id}", view.Nodes[$"n{id}"] with
        {
            Spec = new NodeSpec { Role = NodeRole.Worker },
        }))),
    };

    /// <summary>The node was removed from the cluster.</summary>
    public static ManagerView Gone(this ManagerView view, ulong id) => view with { Nodes = view.Nodes.Remove($"n{id}") };

    /// <summary>Applies the step. Leadership is transferred to the first other reachable voter.</summary>
    public static ManagerView After(this ManagerView view, ManagerStep step) => step switch
    {
        ManagerStep.Promote promoted => view with { Membership = view.Membership.Promote(promoted.Member.Id) },
        ManagerStep.Remove removed => view with { Membership = view.Membership.Remove(removed.Member.Id) },
        ManagerStep.TransferLeadership => view with
        {
            Self = view.Membership.Members.First(member => member.IsVoter && view.Reachable.Contains(member.Id)).Id,
            Reachable = view.Reachable.Add(view.Self)
                .Remove(view.Membership.Members.First(member => member.IsVoter && view.Reachable.Contains(member.Id)).Id),
        },
        _ => view,
    };

    /// <summary>Lists all steps: <c>+2</c> promoted, <c>-2</c> removed, <c>hand over</c>, <c>wait</c>.</summary>
    public static string Story(ManagerView view)
    {
        var words = new List<string>();
        while (words.Count < 50 && ManagerDecider.Next(view) is { } step)
        {
            words.Add(step switch
            {
                ManagerStep.Promote promoted => $"+{promoted.Member.Id}",
                ManagerStep.Remove removed => $"-{removed.Member.Id}",
                ManagerStep.TransferLeadership => "hand over",
                _ => "wait",
            });
            if (step is ManagerStep.Wait)
                break;
            view = view.After(step);
        }
        return string.Join(", ", words);
    }
}
