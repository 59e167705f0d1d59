using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>
/// Nodes from which or to which nothing goes encrypted: tasks on encrypted networks wait while there is one. Those that
/// are down carry nothing.
/// </summary>
public static class OpenNodes
{
    public const string Remedy = "on those nodes, install this version of swarmnet and the wireguard-tools package, "
        + "load the kernel module (modprobe wireguard) and restart swarmnet; or remove those nodes from the cluster";

    /// <summary>Nodes that are called by name; the others are counted.</summary>
    private const int MostNamed = 3;

    public static ImmutableArray<Node> Of(StateSnapshot state) =>
    [
        .. state.Nodes.Values.Where(node => !node.IsDown
            && node.Description.Networking is not { PublicKey.Length: > 0 }),
    ];

    /// <summary><c>host1, host2 cannot encrypt</c></summary>
    public static string Describe(ImmutableArray<Node> nodes) =>
        string.Join(", ", nodes.Take(MostNamed).Select(RefusalDetails.NameOf))
        + (nodes.Length > MostNamed ? $" and {nodes.Length - MostNamed} more" : "") + " cannot encrypt";
}
