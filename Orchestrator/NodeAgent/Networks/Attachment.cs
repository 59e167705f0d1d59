using System.Globalization;
using System.Net;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>
/// A task's attachment to one network, stored as text in its container's options and then in its interface's alias.
/// There is no other state, so every later version must be able to parse it.
/// </summary>
/// <example><code>gate@1 addr@10.0.1.5 gw@10.0.1.1 net@1 subnet@10.0.1.0/24 mtu@1450 also@10.0.2.9</code></example>
public sealed record Attachment
{
    /// <summary>True for at most one of the task's networks.</summary>
    public bool HasDefaultRoute { get; init; }

    public required IPAddress Address { get; init; }

    public required IPAddress Gateway { get; init; }

    /// <summary>The network's cluster-wide number.</summary>
    public required int Network { get; init; }

    public required IPNetwork Subnet { get; init; }

    /// <summary>The network's extra subnets when the task was prepared; see <see cref="ExtraRoutes"/>.</summary>
    public ImmutableArray<IPNetwork> ExtraSubnets { get; init; } = [];

    public int Mtu { get; init; }

    public IPAddress? Address6 { get; init; }

    public IPAddress? Gateway6 { get; init; }

    public IPNetwork? Subnet6 { get; init; }

    /// <summary>The task's addresses on its other networks.</summary>
    public ImmutableArray<IPAddress> OtherAddresses { get; init; } = [];

    /// <returns>null if a required field is missing or invalid</returns>
    public static Attachment? Parse(string text)
    {
        var parts = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var word in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            if (word.Split('@', 2) is [var name, var value])
                parts[name] = value;
        if (Ip("addr") is not { } address || Ip("gw") is not { } gateway || Net("subnet") is not { } subnet
            || !int.TryParse(parts.GetValueOrDefault("net"), CultureInfo.InvariantCulture, out var network)
            || !int.TryParse(parts.GetValueOrDefault("mtu"), CultureInfo.InvariantCulture, out var mtu))
            return null;
        return new Attachment
        {
            HasDefaultRoute = parts.GetValueOrDefault("gate") == "1",
            Address = address,
            Gateway = gateway,
            Network = network,
            Subnet = subnet,
            ExtraSubnets = [.. List("extra").Select(ReadNet).OfType<IPNetwork>()],
            Mtu = mtu,
            Address6 = Ip("addr6"),
            Gateway6 = Ip("gw6"),
            Subnet6 = Net("subnet6"),
            OtherAddresses = [.. List("also").Select(IpAddresses.ParseOrNull).OfType<IPAddress>()],
        };

        IPAddress? Ip(string name) => IpAddresses.ParseOrNull(parts.GetValueOrDefault(name));

        string[] List(string name) => parts.GetValueOrDefault(name, "").Split('+');

        IPNetwork? Net(string name) => ReadNet(parts.GetValueOrDefault(name));

        static IPNetwork? ReadNet(string? text) => IPNetwork.TryParse(text, out var network) ? network : null;
    }

    public override string ToString()
    {
        var text =
            $"gate@{(HasDefaultRoute ? 1 : 0)} addr@{Address} gw@{Gateway} net@{Network} subnet@{Subnet} mtu@{Mtu}";
        if (Address6 is not null)
            text += $" addr6@{Address6} gw6@{Gateway6} subnet6@{Subnet6}";
        if (!ExtraSubnets.IsEmpty)
            text += $" extra@{string.Join('+', ExtraSubnets)}";
        return OtherAddresses.IsEmpty ? text : $"{text} also@{string.Join('+', OtherAddresses)}";
    }
}
