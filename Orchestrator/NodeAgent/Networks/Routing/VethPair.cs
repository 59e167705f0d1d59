using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// The two interfaces that join a container or process to a network: one in the router, one in its own namespace. Only
/// texts for <c>ip</c> and <c>nft</c>; <see cref="Connector"/> runs them.
/// </summary>
/// <param name="Outer">name of the router's interface</param>
/// <param name="Inner">name of the other one</param>
/// <param name="Pid">of a process in whose network namespace the other one is made</param>
internal sealed record VethPair(string Outer, string Inner, int Pid, Attachment Attachment)
{
    /// <summary>All interfaces of tasks in the router begin with it, no others do.</summary>
    internal const char Prefix = 't';

    /// <summary>Of the id: an interface's name has at most 15 characters.</summary>
    private const int IdLength = 12;

    /// <summary>The rest of <see cref="IdLength"/> is the place among the task's networks.</summary>
    private const int TaskIdLength = 10;

    /// <summary>The kernel keeps this much of an alias, in bytes.</summary>
    private const int LongestAlias = 255;

    /// <summary>Of the inner interface; made of its address, as Docker does, when nobody chose one.</summary>
    internal string Mac { get; init; } =
        "02:42:" + string.Join(':', Attachment.Address.GetAddressBytes().Select(part => $"{part:x2}"));

    /// <summary>Of one end of a container's network, by the id that the engine gave it.</summary>
    internal static VethPair OfContainer(string endpoint, int host, Attachment attachment) =>
        new(OuterName(endpoint), InnerName(endpoint), host, attachment);

    /// <param name="place">among the task's networks, from 0</param>
    internal static VethPair OfProcess(TaskId task, int place, int pid, Attachment attachment) =>
        new(OuterName(task) + place.ToString("00", CultureInfo.InvariantCulture), $"eth{place}", pid, attachment);

    internal static string OuterName(string endpoint) => Prefix + endpoint[..IdLength];

    /// <returns>what the names of all the task's interfaces begin with</returns>
    internal static string OuterName(TaskId task) => Prefix + task.Value[..TaskIdLength];

    internal static string InnerName(string endpoint) => "c" + endpoint[..IdLength];

    /// <summary>For <c>ip -batch</c> in the router's namespace.</summary>
    /// <param name="exists">the pair is there, perhaps half made</param>
    internal string Links(bool exists)
    {
        var (a, text) = (Attachment, new StringBuilder());
        if (!exists)
            text.AppendLine($"link add {Outer} mtu {a.Mtu} type veth peer name {Inner} mtu {a.Mtu} address {Mac} "
                + $"netns {Pid}");
        text.AppendLine($"link set {Outer} alias \"{Alias()}\" up");
        text.AppendLine($"neigh replace {a.Address} lladdr {Mac} dev {Outer} nud permanent");
        text.AppendLine($"route replace {a.Address}/32 dev {Outer}");
        if (a.Address6 is null)
            return text.ToString();

        // An IPv6 gateway answers only for the interface's own addresses.
        text.AppendLine($"addr replace {a.Gateway6}/128 dev {Outer} nodad");
        text.AppendLine($"neigh replace {a.Address6} lladdr {Mac} dev {Outer} nud permanent");
        text.AppendLine($"route replace {a.Address6}/128 dev {Outer}");
        return text.ToString();
    }

    /// <summary>For <c>nft -f</c> in the router's namespace: may be said again.</summary>
    internal string Elements()
    {
        var text = new StringBuilder();
        text.AppendLine($"add element inet sn from {{ \"{Outer}\" : jump net_{Attachment.Network} }}");
        foreach (var address in Own())
            text.AppendLine($"add element inet sn own{Family(address)} {{ \"{Outer}\" . {address} }}");
        foreach (var address in new[] { Attachment.Address, Attachment.Address6 }.OfType<IPAddress>())
            text.AppendLine($"add element inet sn hairpin{Family(address)} {{ {address} . {address} }}");
        return text.ToString();
    }

    /// <summary>For <c>ip -batch</c> in the namespace of a process.</summary>
    internal string Inside()
    {
        var (a, text) = (Attachment, new StringBuilder());
        text.AppendLine("link set lo up");
        text.AppendLine($"addr replace {a.Address}/32 dev {Inner}");
        text.AppendLine($"link set {Inner} up");
        text.AppendLine($"route replace {a.Gateway}/32 dev {Inner}");
        foreach (var subnet in a.ExtraSubnets.Prepend(a.Subnet))
            text.AppendLine($"route replace {subnet} via {a.Gateway} dev {Inner}");
        if (a.IsGate)
            text.AppendLine($"route replace default via {a.Gateway} dev {Inner}");
        if (a.Address6 is null)
            return text.ToString();
        text.AppendLine($"addr replace {a.Address6}/128 dev {Inner} nodad");
        text.AppendLine($"route replace {a.Gateway6}/128 dev {Inner}");
        text.AppendLine($"route replace {a.Subnet6} via {a.Gateway6} dev {Inner}");
        if (a.IsGate)
            text.AppendLine($"route replace default via {a.Gateway6} dev {Inner}");
        return text.ToString();
    }

    internal static int Family(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6 ? 6 : 4;

    /// <summary>Where the packets of its task may come from.</summary>
    private IEnumerable<IPAddress> Own() =>
        new[] { Attachment.Address, Attachment.Address6 }.OfType<IPAddress>().Concat(Attachment.Others);

    /// <summary>A task on many networks has more addresses than fit.</summary>
    private string Alias()
    {
        var whole = Attachment.ToString();
        return whole.Length <= LongestAlias ? whole : (Attachment with { Others = [], ExtraSubnets = [] }).ToString();
    }
}
