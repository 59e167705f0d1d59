using System.Globalization;
using System.Net;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The veth pair between the network namespaces of a container or process and of the node's router.</summary>
/// <remarks>Only builds commands for <c>ip</c> and <c>nft</c>; <see cref="Connector"/> runs them.</remarks>
/// <param name="Outer">the name of the router's interface</param>
/// <param name="Inner">the name of the container's or process's interface</param>
/// <param name="Pid">a process in whose network namespace the inner interface is created</param>
internal sealed record VethPair(string Outer, string Inner, int Pid, Attachment Attachment)
{
    /// <summary>The first letter of all task interfaces in the router, and of no others.</summary>
    internal const char Prefix = 't';

    /// <summary>How many characters of an ID go into an interface name, which is limited to 15.</summary>
    private const int IdLength = 12;

    /// <summary>Leaves two characters of <see cref="IdLength"/> for the index of the task's network.</summary>
    private const int TaskIdLength = 10;

    /// <summary>The kernel's limit for an interface alias, in bytes.</summary>
    private const int MaxAliasBytes = 255;

    /// <summary>The inner interface's MAC address. As in Docker, the default is derived from its IP address.</summary>
    internal string Mac { get; init; } =
        "02:42:" + string.Join(':', Attachment.Address.GetAddressBytes().Select(part => $"{part:x2}"));

    internal static VethPair OfContainer(string endpoint, int host, Attachment attachment) =>
        new(OuterName(endpoint), InnerName(endpoint), host, attachment);

    internal static VethPair OfProcess(TaskId task, int index, int pid, Attachment attachment) =>
        new(OuterName(task) + index.ToString("00", CultureInfo.InvariantCulture), $"eth{index}", pid, attachment);

    internal static string OuterName(string endpoint) => Prefix + endpoint[..IdLength];

    /// <returns>the common prefix of the names of the task's interfaces</returns>
    internal static string OuterName(TaskId task) => Prefix + task.Value[..TaskIdLength];

    internal static string InnerName(string endpoint) => "c" + endpoint[..IdLength];

    /// <summary>For <c>ip -batch</c> in the router's namespace.</summary>
    /// <param name="exists">the pair already exists, and may be partly configured</param>
    internal string RouterCommands(bool exists)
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

        // IPv6 neighbor discovery responds only for the interface's own addresses.
        text.AppendLine($"addr replace {a.Gateway6}/128 dev {Outer} nodad");
        text.AppendLine($"neigh replace {a.Address6} lladdr {Mac} dev {Outer} nud permanent");
        text.AppendLine($"route replace {a.Address6}/128 dev {Outer}");
        return text.ToString();
    }

    /// <summary>For <c>nft -f</c> in the router's namespace. Idempotent. Adds the pair to the map <c>from</c> (its
    /// network's chain) and the sets <c>own</c> (anti-spoofing) and <c>hairpin</c> (NAT for calls to itself).</summary>
    internal string NftCommands()
    {
        var addresses = new[] { Attachment.Address, Attachment.Address6 }.OfType<IPAddress>();
        var text = new StringBuilder();
        text.AppendLine($"add element inet sn from {{ \"{Outer}\" : jump net_{Attachment.Network} }}");
        foreach (var address in addresses.Concat(Attachment.OtherAddresses))
            text.AppendLine($"add element inet sn own{address.Version()} {{ \"{Outer}\" . {address} }}");
        foreach (var address in addresses)
            text.AppendLine($"add element inet sn hairpin{address.Version()} {{ {address} . {address} }}");
        return text.ToString();
    }

    /// <summary>For <c>ip -batch</c> in the namespace of a process.</summary>
    internal string InnerCommands()
    {
        var (a, text) = (Attachment, new StringBuilder());
        text.AppendLine("link set lo up");
        text.AppendLine($"addr replace {a.Address}/32 dev {Inner}");
        text.AppendLine($"link set {Inner} up");
        text.AppendLine($"route replace {a.Gateway}/32 dev {Inner}");
        foreach (var subnet in a.ExtraSubnets.Prepend(a.Subnet))
            text.AppendLine($"route replace {subnet} via {a.Gateway} dev {Inner}");
        if (a.HasDefaultRoute)
            text.AppendLine($"route replace default via {a.Gateway} dev {Inner}");
        if (a.Address6 is null)
            return text.ToString();
        text.AppendLine($"addr replace {a.Address6}/128 dev {Inner} nodad");
        text.AppendLine($"route replace {a.Gateway6}/128 dev {Inner}");
        text.AppendLine($"route replace {a.Subnet6} via {a.Gateway6} dev {Inner}");
        if (a.HasDefaultRoute)
            text.AppendLine($"route replace default via {a.Gateway6} dev {Inner}");
        return text.ToString();
    }

    /// <summary>Omits the optional fields if they do not fit, as for a task on many networks.</summary>
    private string Alias()
    {
        var full = Attachment.ToString();
        return full.Length <= MaxAliasBytes
            ? full
            : (Attachment with { OtherAddresses = [], ExtraSubnets = [] }).ToString();
    }
}
