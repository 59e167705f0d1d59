namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Protocols of published ports as rules and people name them.</summary>
internal static class ProtocolName
{
    internal static string Of(PortProtocol protocol) => protocol switch
    {
        PortProtocol.Tcp => "tcp",
        PortProtocol.Udp => "udp",
        PortProtocol.Sctp => "sctp",
    };
}
