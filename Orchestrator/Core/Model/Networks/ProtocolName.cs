namespace Orchestrator.Core.Model;

/// <summary>The names of port protocols, as used by Docker Engine, in nftables rules and in messages.</summary>
public static class ProtocolName
{
    public static string Of(PortProtocol protocol) => protocol switch
    {
        PortProtocol.Tcp => "tcp",
        PortProtocol.Udp => "udp",
        PortProtocol.Sctp => "sctp",
    };

    public static PortProtocol? Parse(string? name) => name switch
    {
        "tcp" => PortProtocol.Tcp,
        "udp" => PortProtocol.Udp,
        "sctp" => PortProtocol.Sctp,
        _ => null,
    };
}
