namespace Orchestrator.Core.Model;

/// <summary>A network from which connections reach the gateway, the built-in HTTP reverse proxy.</summary>
[MessagePackObject]
public sealed record ProxyNetwork
{
    /// <summary>In CIDR notation.</summary>
    [Key(0)] public ImmutableArray<string> Subnets { get; init; } = [];

    [Key(1)] public string Namespace { get; init; } = "";

    /// <summary>The services behind the gateway that this network's tasks can also reach directly.</summary>
    [Key(2)] public ImmutableArray<ServiceId> ReachableServices { get; init; } = [];

    /// <summary>The link from the host to the node's overlay router, which all outside clients pass.</summary>
    [Key(3)] public bool IsUplink { get; init; }
}
