namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>Finds the nodes that are not down and cannot encrypt traffic. A single such node prevents tasks on
/// encrypted networks from being scheduled.</summary>
public static class NoEncryption
{
    public const string Remedy = "on those nodes, install the wireguard-tools package, load the kernel module "
        + "(modprobe wireguard) and restart swarmnet; or remove those nodes from the cluster";

    private const int MaxNamed = 3;

    public static ImmutableArray<Node> Of(StateSnapshot state) =>
    [
        .. state.Nodes.Values.Where(node => !node.IsDown
            && node.Description.Networking is not { PublicKey.Length: > 0 }),
    ];

    /// <summary><c>host1, host2 cannot encrypt</c></summary>
    public static string Describe(ImmutableArray<Node> nodes) =>
        $"{ShortList.Of([.. nodes.Select(RejectionDetails.NameOf)], MaxNamed)} cannot encrypt";
}
