using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>An item of an allow-list, as the user wrote it: <c>[NAMESPACE/]SERVICE[:PORT]</c>.</summary>
/// <param name="Namespace">null for the namespace of the service that has the list</param>
/// <param name="Port">0 for all ports</param>
public sealed record CallerName(string? Namespace, string Service, int Port)
{
    /// <summary>The only item of a list that allows no other service.</summary>
    public const string None = "none";

    /// <summary>With a port: every task and container on the service's networks may call that port.</summary>
    public const string Anyone = "*";

    public bool IsAnyone => Service == Anyone;

    public bool IsNone => this is { Namespace: null, Service: None };

    public string Name => Namespace is null ? Service : $"{Namespace}/{Service}";

    /// <returns>null if the text is invalid</returns>
    public static CallerName? Parse(string text)
    {
        var parts = text.Split(':', 2);
        var hasPort = parts.Length == 2;
        var port = hasPort ? ParsePort(parts[1]) : 0;
        if (hasPort && port == 0)
            return null;
        if (parts[0] == Anyone)
            return hasPort ? new CallerName(null, Anyone, port) : null;
        var caller = parts[0].Split('/') switch
        {
            [None] when hasPort => null,
            [var service] => new CallerName(null, service, port),
            [var ns, var service] when Namespaces.IsValid(ns) => new CallerName(ns, service, port),
            _ => null,
        };
        return caller is not null && IsName(caller.Service) ? caller : null;
    }

    public override string ToString() => Port == 0 ? Name : $"{Name}:{Port}";

    private static bool IsName(string text) => text is [var first, ..] && char.IsAsciiLetterOrDigit(first)
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
}

/// <summary>The <see cref="ServiceOptions"/> for allow-lists and bandwidth limits.</summary>
public static class NetworkPolicyOptions
{
    private const int MaxCallers = 64;
    private const long MinBandwidth = 100_000;
    private const long MaxBandwidth = 10_000_000_000;

    private static readonly (string Name, long Bits)[] Units =
        [("gbit", 1_000_000_000), ("mbit", 1_000_000), ("kbit", 1000)];

    public static readonly ServiceOption<ImmutableArray<CallerName>> AllowFrom = new(
        "swarmnet.allow-from",
        ItemList("service", CallerName.Parse, "[NAMESPACE/]SERVICE[:PORT], *:PORT, or none", MaxCallers) with
        {
            // With an item key, the CLI would generate flags that remove the label with the last item, which would
            // open the service to all callers. The CLI's AllowFromFlag keeps it closed instead.
            ItemKey = null,
        })
    {
        Flag = "--allow-from",
        Help = "Service that may call this one, as [NAMESPACE/]SERVICE[:PORT], *:PORT or none; all others are refused",
        Conflict = NoneConflict,
    };

    public static readonly ServiceOption<long> BandwidthIn = Bandwidth("in", "receive");

    public static readonly ServiceOption<long> BandwidthOut = Bandwidth("out", "send");

    public static ServiceOption[] All => [AllowFrom, BandwidthIn, BandwidthOut];

    /// <summary>The policy with an empty allow-list. The manager fills it, once it has resolved the names.</summary>
    /// <returns>null if the labels set no policy</returns>
    public static NetworkPolicy? Read(IReadOnlyDictionary<string, string> labels)
    {
        // An invalid list, which is possible in older records, denies all callers.
        var restricts = labels.ContainsKey(AllowFrom.Label);
        var (ingress, egress) = (BandwidthIn.Read(labels), BandwidthOut.Read(labels));
        return restricts || ingress > 0 || egress > 0
            ? new NetworkPolicy { RestrictsCallers = restricts, IngressBandwidth = ingress, EgressBandwidth = egress }
            : null;
    }

    private static string? NoneConflict(ServiceSpec spec) =>
        AllowFrom.Of(spec) is { Length: > 1 } callers && callers.Any(caller => caller.IsNone)
            ? $"label {AllowFrom.Label}: none cannot be combined with other items"
            : null;

    private static ServiceOption<long> Bandwidth(string direction, string verb) => new(
        $"swarmnet.bandwidth-{direction}",
        new OptionType<long>("rate", ParseBandwidth)
        {
            Normalize = text => text.Length == 0 || ParseBandwidth(text).ValueOrThrow() == 0 ? "" : text,
        })
    {
        Flag = $"--bandwidth-{direction}",
        Help = $"Rate at which each task may {verb}, from 100kbit to 10gbit; 0 removes the limit",
        ActiveWhen = rate => rate > 0,
    };

    /// <summary>Only units that end in "bit": <c>20M</c> and <c>20mbps</c> mean bytes to some tools.</summary>
    private static ParsedValue<long> ParseBandwidth(string text)
    {
        if (text == "0")
            return new(0);
        foreach (var (name, bits) in Units)
        {
            if (!text.EndsWith(name, StringComparison.OrdinalIgnoreCase))
                continue;
            var rate = Math.Round(ParseDecimal(text[..^name.Length]) * bits);
            if (rate is >= MinBandwidth and <= MaxBandwidth)
                return new((long)rate);
        }
        return new(0, "bits per second from 100kbit to 10gbit, such as 500kbit, 20mbit or 1.5gbit");
    }
}
