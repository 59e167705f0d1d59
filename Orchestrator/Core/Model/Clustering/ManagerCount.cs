namespace Orchestrator.Core.Model;

public static class ManagerCount
{
    /// <summary>Every manager writes every log entry, and every membership change lists all managers.</summary>
    public const int Max = 15;

    /// <summary>The user-facing error if no manager can be added; otherwise null.</summary>
    public static string? Problem(IEnumerable<Node> nodes)
    {
        var count = nodes.Count(node => node.Spec.Role == NodeRole.Manager);
        return count < Max ? null : TooMany(count);
    }

    public static string TooMany(int count) =>
        $"the cluster has {count} managers, and the limit is {Max} because each must write every change: 3, 5 or 7 "
        + "are recommended. Use this node as a worker, or demote another manager first";
}
