using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Syntax;

namespace Orchestrator.Cli.Commands.Networks;

internal static class NetworkCreate
{
    private const string Overlay = "overlay";

    public static CliCommand Build() =>
        new("network create", "Create a network that tasks on all nodes can join.", RunAsync)
    {
        Examples =
        [
            "swarmnet network create my_net",
            "swarmnet network create --driver overlay --subnet 10.77.0.0/24 --attachable my_net",
            "swarmnet network create --opt encrypted --internal db_net",
        ],
        Usage = "NETWORK",
        MinArguments = 1,
        MaxArguments = 1,
        Flags =
        [
            Flag.Text("--driver", $"{Overlay}, or one of the nodes' engines with --scope swarm (default {Overlay})",
                alias: "-d"),
            Flag.List("--subnet", "Its addresses, 10.77.0.0/24 (default: the managers choose)", "subnet"),
            Flag.List("--gateway", "Address of the subnet that leads outside (default: the first)", "address"),
            Flag.List("--ip-range", "Part of the subnet that tasks get addresses of", "subnet"),
            Flag.List("--aux-address", "Address of the subnet that nobody gets, nas=10.77.0.5"),
            Flag.Switch("--ipv4", "Give it IPv4 addresses: every network has them"),
            Flag.Switch("--ipv6", "Give it IPv6 addresses too"),
            Flag.Switch("--internal", "Its tasks reach nothing outside; published ports still reach them"),
            Flag.Switch("--attachable", "Containers that are no tasks may join it: docker run --network"),
            Flag.Switch("--ingress", "Make it the network that carries published ports"),
            Flag.List("--opt", "Option of the driver: encrypted", alias: "-o"),
            Flag.List("--label", "Label, key=value"),
            Flag.Text("--scope", "swarm, for a network that each node's engine makes for services"),
            Flag.Text("--config-from", "Network of each node's engine that holds the settings, with --scope swarm",
                "network"),
            Flag.Switch("--config-only", "Only keep the settings: this is for the engine of each node"),
            Flag.Text("--ipam-driver", "Who gives addresses: default"),
            Flag.List("--ipam-opt", "Option of that driver"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var request = new NetworkCreateDto
        {
            Name = run.Arguments[0],
            Driver = run.Text("--driver") ?? Overlay,
            Scope = run.Text("--scope"),
            EnableIpv4 = run.Has("--ipv4") ? run.IsOn("--ipv4") : null,
            EnableIpv6 = run.Has("--ipv6") ? run.IsOn("--ipv6") : null,
            Ipam = new() { Driver = run.Text("--ipam-driver"), Options = run.Map("--ipam-opt"), Config = Pools(run) },
            Internal = run.IsOn("--internal"),
            Attachable = run.IsOn("--attachable"),
            Ingress = run.IsOn("--ingress"),
            ConfigOnly = run.IsOn("--config-only"),
            ConfigFrom = run.Text("--config-from") is { } from ? new() { Network = from } : null,
            Options = run.Map("--opt"),
            Labels = run.Map("--label"),
        };
        var answer = await run.Api.CreateNetworkAsync(request, ct);
        if (answer.Warning.Length > 0)
            run.Error.WriteLine($"Warning: {answer.Warning}");
        run.Out.WriteLine(answer.Id);
        return ExitCode.Ok;
    }

    private static IReadOnlyList<IpamPoolDto> Pools(Invocation run)
    {
        try
        {
            return NetworkSyntax.ToPools(
                run.List("--subnet"), run.List("--ip-range"), run.List("--gateway"), run.List("--aux-address"));
        }
        catch (FormatException e)
        {
            throw CliException.Usage($"bad {e.Message}", "in \"swarmnet network create\"");
        }
    }
}
