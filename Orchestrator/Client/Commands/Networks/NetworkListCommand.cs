using System.Globalization;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkListCommand
{
    private static readonly string[] DefaultColumns = ["ID", "Name", "Driver", "Scope"];

    public static CliCommand Build() =>
        new("network ls", "List the cluster's networks and node-local networks.", RunAsync)
    {
        Examples =
            ["swarmnet network ls", "swarmnet network ls --filter driver=overlay --format '{{.Name}} {{.Subnet}}'"],
        Flags =
        [
            Flag.Filter("dangling, driver, id, label, name, scope, type"), Flag.Format(), Flag.Quiet(), Flag.NoTrunc(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var inFull = cli.IsOn("--no-trunc");
        var networks = (await cli.Api.ListNetworksAsync(FilterSyntax.ToJson(cli.Filters()), ct))
            .OrderBy(network => network.Name, NaturalOrder.Instance).ToList();
        new ListView<NetworkDto>(Columns(inFull), DefaultColumns)
            .Write(cli, networks, network => TextFormat.Id(network.Id, inFull));
    }

    private static Column<NetworkDto>[] Columns(bool inFull) =>
    [
        new("ID", "NETWORK ID", network => TextFormat.Id(network.Id, inFull)),
        new("Name", "NAME", network => network.Name),
        new("Driver", "DRIVER", network => network.Driver),
        new("Scope", "SCOPE", network => network.Scope),
        new("Subnet", "SUBNET", network => string.Join(", ", (network.Ipam.Config ?? []).Select(pool => pool.Subnet))),
        new("IPv4", "IPV4", network => TextFormat.Bool(network.EnableIpv4)),
        new("IPv6", "IPV6", network => TextFormat.Bool(network.EnableIpv6)),
        new("Internal", "INTERNAL", network => TextFormat.Bool(network.Internal)),
        new("Attachable", "ATTACHABLE", network => TextFormat.Bool(network.Attachable)),
        new("Labels", "LABELS", network => TextFormat.Labels(network.Labels)),
        new("CreatedAt", "CREATED AT", network =>
            network.Created.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)),
        new("CreatedTime", network => JsonText.Time(network.Created)),
    ];
}
