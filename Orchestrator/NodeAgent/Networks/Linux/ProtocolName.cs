namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>The names of port protocols, as used in nftables rules and in messages.</summary>
internal static class ProtocolName
{
    internal static string Of(PortProtocol protocol) => protocol switch
    {
        PortProtocol.Tcp => "tcp",
        PortProtocol.Udp => "udp",
        PortProtocol.Sctp => "sctp",
    };
}
