using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>Opens iptables for overlay traffic: Docker and ufw drop forwarded packets, and ufw incoming ones.</summary>
internal sealed class HostFirewall(NetworkTools tools, NodeNetworkSettings settings)
{
    /// <summary>Both programs print this for rules that were written with nft.</summary>
    private const string NftOnlyMessage = "use 'nft' tool";

    private const string Ipv6Program = "ip6tables";
    private static readonly ImmutableArray<string> Programs = ["iptables", Ipv6Program];

    private int? _openedInnerPort;

    /// <summary>The legacy backend of iptables sends no notifications, so its rules must be polled.</summary>
    internal static bool HasLegacyTables(string netns) => ((string[])["ip", "ip6"]).Any(
        family => NamespaceThread.ReadText(netns, $"/proc/thread-self/net/{family}_tables_names", 1).Length > 0);

    /// <summary>Whether <see cref="OpenAsync"/> would change nothing, unless another program has changed the rules.
    /// </summary>
    internal bool WasOpenedFor(NetworkView view) => _openedInnerPort == InnerPortOf(view);

    /// <summary>Idempotent.</summary>
    internal async Task OpenAsync(NetworkView view, CancellationToken ct)
    {
        try
        {
            await ApplyAsync(Plan, ct);
        }
        catch (NetworkException)
        {
            // A starting engine may have changed the chain between the listing and an insert by position.
            await ApplyAsync(Plan, ct);
        }
        _openedInnerPort = InnerPortOf(view);

        IEnumerable<string> Plan(string[] listing) => OpenCommands(listing, view);
    }

    internal async Task<bool> IsOpenAsync(NetworkView view, CancellationToken ct)
    {
        foreach (var program in InstalledPrograms())
            if (OpenCommands(await RulesAsync(program, ct), view).Any())
                return false;
        return true;
    }

    /// <returns>the lines of <c>iptables -S</c>; null if the program is missing or fails</returns>
    internal async Task<string[]?> TryListAsync(bool isIpv6, CancellationToken ct)
    {
        try
        {
            var program = InstalledPrograms().FirstOrDefault(name => (name == Ipv6Program) == isIpv6);
            return program is null ? null : await RulesAsync(program, ct);
        }
        catch (NetworkException)
        {
            return null; // OpenAsync reports the failure
        }
    }

    internal Task CloseAsync(CancellationToken ct) =>
        ApplyAsync(listing => FirewallPlan.RemoveCommands(listing, settings.TunnelDevice), ct);

    private static int InnerPortOf(NetworkView view) => DataTransport.Encrypts(view) ? DataTransport.PortOf(view) : 0;

    private IEnumerable<string> OpenCommands(string[] listing, NetworkView view) =>
        FirewallPlan.InstallCommands(listing, settings.TunnelDevice, InnerPortOf(view));

    private async Task ApplyAsync(Func<string[], IEnumerable<string>> plan, CancellationToken ct)
    {
        foreach (var program in InstalledPrograms())
            foreach (var command in plan(await RulesAsync(program, ct)))
                await tools.RunAsync(settings.HostNetns, [program, "-w", .. command.Split(' ')], ct);
    }

    /// <returns>empty for a firewall that was written with nft, which its administrator must open</returns>
    private async Task<string[]> RulesAsync(string program, CancellationToken ct)
    {
        try
        {
            return (await tools.RunAsync(settings.HostNetns, [program, "-w", "-S"], ct)).Split('\n');
        }
        catch (NetworkException e) when (e.Message.Contains(NftOnlyMessage, StringComparison.Ordinal))
        {
            return [];
        }
    }

    private IEnumerable<string> InstalledPrograms() =>
        Programs.Where(program => (settings.HasIpv6 || program != Ipv6Program) && ProgramFiles.Has(program));
}
