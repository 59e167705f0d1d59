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

        IEnumerable<string> Plan(string program, string[] listing) => OpenCommands(program, listing, view);
    }

    internal async Task<bool> IsOpenAsync(NetworkView view, CancellationToken ct)
    {
        foreach (var program in InstalledPrograms())
            if (OpenCommands(program, await RulesAsync(program, ct), view).Any())
                return false;
        return true;
    }

    internal Task CloseAsync(CancellationToken ct) =>
        ApplyAsync((_, listing) => FirewallPlan.RemoveCommands(listing, settings.TunnelDevice), ct);

    private IEnumerable<string> OpenCommands(string program, string[] listing, NetworkView view)
    {
        var innerPort = DataTransport.Encrypts(view) ? DataTransport.PortOf(view) : 0;
        return FirewallPlan.InstallCommands(listing, program == Ipv6Program, settings.TunnelDevice, innerPort);
    }

    private async Task ApplyAsync(Func<string, string[], IEnumerable<string>> plan, CancellationToken ct)
    {
        foreach (var program in InstalledPrograms())
            foreach (var command in plan(program, await RulesAsync(program, ct)))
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
