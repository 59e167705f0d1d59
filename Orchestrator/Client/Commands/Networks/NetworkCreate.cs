using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkCreate
{
    public static CliCommand Build() =>
        new("network create", "Create a network that tasks on all nodes can join.", RunAsync)
    {
        Examples =
        [
            "swarmnet network create my_net",
            "swarmnet network create --driver overlay --subnet 10.77.0.0/24 --attachable my_net",
            "swarmnet network create --opt encrypted --internal db_net",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NETWORK"),
        Flags =
        [
            Flag.Text("--driver", "Network driver: overlay (default), or a Docker driver with --scope swarm",
                alias: "-d"),
            Flag.List("--subnet", "Subnet in CIDR format, 10.77.0.0/24 (default: allocated automatically)", "subnet"),
            Flag.List("--gateway", "Gateway address of the subnet (default: its first address)", "address"),
            Flag.List("--ip-range", "Range within the subnet from which task addresses are allocated", "subnet"),
            Flag.List("--aux-address", "Reserved address that is never allocated, nas=10.77.0.5"),
            Flag.Switch("--ipv4", "Enable IPv4 (always enabled)"),
            Flag.Switch("--ipv6", "Enable IPv6 in addition to IPv4"),
            Flag.Switch("--internal", "Block outbound traffic from the network; published ports still work"),
            Flag.Switch("--attachable", "Allow standalone containers to attach: docker run --network"),
            Flag.Switch("--ingress", "Create the ingress network, which the routing mesh uses"),
            Flag.List("--opt", "Network driver option: encrypted", alias: "-o"),
            Flag.List("--label", "Label, key=value"),
            Flag.Text("--scope", "Network scope: swarm has each node's Docker engine create it for services"),
            Flag.Text("--config-from", "With --scope swarm: node-local network to copy the configuration from",
                "network"),
            Flag.Switch("--config-only", "Configuration-only network: create it with docker on each node instead"),
            Flag.Text("--ipam-driver", "IP address management (IPAM) driver: default"),
            Flag.List("--ipam-opt", "IPAM driver option"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var request = new NetworkCreateDto
        {
            Name = cli.Arguments[0],
            Driver = cli.Text("--driver") ?? "overlay",
            Scope = cli.Text("--scope"),
            EnableIpv4 = cli.Has("--ipv4") ? cli.IsOn("--ipv4") : null,
            EnableIpv6 = cli.Has("--ipv6") ? cli.IsOn("--ipv6") : null,
            Ipam = new() { Driver = cli.Text("--ipam-driver"), Options = cli.Map("--ipam-opt"), Config = Pools(cli) },
            Internal = cli.IsOn("--internal"),
            Attachable = cli.IsOn("--attachable"),
            Ingress = cli.IsOn("--ingress"),
            ConfigOnly = cli.IsOn("--config-only"),
            ConfigFrom = cli.Text("--config-from") is { } from ? new() { Network = from } : null,
            Options = cli.Map("--opt"),
            Labels = cli.Map("--label"),
        };
        var response = await cli.Api.CreateNetworkAsync(request, ct);
        if (response.Warning.Length > 0)
            cli.Error.WriteLine($"Warning: {response.Warning}");
        cli.Out.WriteLine(response.Id);
    }

    private static IReadOnlyList<IpamPoolDto> Pools(Invocation cli)
    {
        try
        {
            return NetworkSyntax.ToPools(
                cli.List("--subnet"), cli.List("--ip-range"), cli.List("--gateway"), cli.List("--aux-address"));
        }
        catch (FormatException e)
        {
            throw CliException.Usage($"invalid {e.Message}", "in \"swarmnet network create\"");
        }
    }
}
