using System.Text.RegularExpressions;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>The tc filters on <c>lo</c> that return the packets of <see cref="InputGate"/> to the interface on which
/// they came, so that forward rules and the reverse path filter see that interface. Not thread-safe.</summary>
internal sealed partial class Reinjection(NetworkTools tools, string netns)
{
    /// <summary>A packet's mark is this plus the index of its interface.</summary>
    public const uint MarkBase = 0x73000000;

    public const uint MarkMask = 0xff000000;

    /// <summary>Filters of other programs have other preferences.</summary>
    private const string Filters = "dev lo ingress protocol all pref 29550";

    private ImmutableSortedDictionary<int, string>? _installed;

    public static uint MarkOf(int deviceIndex) => MarkBase | ((uint)deviceIndex & ~MarkMask);

    /// <param name="devices">by index</param>
    /// <param name="repairs">also write filters that were written before</param>
    public async Task ApplyAsync(ImmutableSortedDictionary<int, string> devices, bool repairs, CancellationToken ct)
    {
        if (!repairs && _installed is not null && _installed.SequenceEqual(devices))
            return;
        _installed = null;
        await TryAsync("qdisc add dev lo clsact", ct); // fails if it exists
        var stale = Handle().Matches(await TryAsync($"filter show {Filters}", ct) ?? "").Select(found => found.Value)
            .Except(devices.Keys.Select(index => $"0x{index:x}"))
            .Select(handle => $"filter del {Filters} handle {handle} bpf\n");
        await tools.BatchAsync(netns, "tc", string.Concat(stale), ct);
        try
        {
            var commands = string.Concat(devices.Select(device => Filter(device.Key, device.Value)));
            if (commands.Length > 0)
                await tools.RunAsync(netns, ["tc", "-force", "-batch", "-"], commands, ct);
        }
        catch (NetworkException)
        {
            // An interface may be gone by now. The others have their filters, and a new list is on its way.
            var present = (await HostDevice.ListAsync(tools, netns, ct)).Select(device => device.Name);
            if (!devices.Values.Except(present).Any())
                throw;
            return;
        }
        _installed = devices;
    }

    public async Task RemoveAsync(CancellationToken ct)
    {
        _installed = null;
        if (await TryAsync($"filter del {Filters}", ct) is not null
            && await TryAsync("filter show dev lo ingress\nfilter show dev lo egress", ct) is "")
            await TryAsync("qdisc del dev lo clsact", ct);
    }

    /// <summary>Classic BPF: <c>ld mark; jeq MARK; ret -1; ret 0</c>.</summary>
    private static string Filter(int index, string device) => $"filter replace {Filters} handle 0x{index:x} bpf "
        + $"bytecode \"4,32 0 0 4294963220,21 0 1 {MarkOf(index)},6 0 0 4294967295,6 0 0 0\" "
        + $"action mirred ingress redirect dev \"{device}\"\n";

    private Task<string?> TryAsync(string commands, CancellationToken ct) =>
        tools.TryRunAsync(netns, ["tc", "-batch", "-"], commands + "\n", ct);

    [GeneratedRegex("(?<= handle )0x[0-9a-f]+")]
    private static partial Regex Handle();
}
