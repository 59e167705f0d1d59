using System.CommandLine;
using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Specs;

internal static class NetworkFlags
{
    public const string Create = "--network";
    public const string Add = "--network-add";
    public const string Remove = "--network-rm";

    private const string Forms = "my_net, host, or name=my_net,alias=web";

    public static Option CreateOption => Flag.List(Create, $"Network to attach the tasks to: {Forms}", "network");

    public static IEnumerable<Option> UpdateOptions =>
    [
        Flag.List(Add, $"Add or replace a network: {Forms}", "network"),
        Flag.List(Remove, "Remove a network by its name", "network"),
    ];

    /// <summary>Needs no lookup: the daemon accepts names and reports unknown ones.</summary>
    public static void ApplyCreate(Invocation cli, ServiceSpecDto spec)
    {
        if (cli.ParseEach(Create, NetworkSyntax.ParseAttachment) is { Count: > 0 } networks)
            spec.Task().Networks = networks;
    }

    /// <summary>The stored spec refers to networks by ID, so the given names are looked up.</summary>
    public static async Task UpdateAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        var added = cli.ParseEach(Add, NetworkSyntax.ParseAttachment);
        var removed = cli.List(Remove);
        if (added.Count == 0 && removed.Count == 0)
            return;
        var networks = (spec.Task().Networks ?? []).ToList();
        foreach (var name in removed)
        {
            var id = await IdOfAsync(cli, name, ct);
            if (networks.RemoveAll(network => network.Target == id) == 0)
                ListFlag.WarnIfMissing(cli, Remove, [name]);
        }
        foreach (var network in added)
        {
            network.Target = await IdOfAsync(cli, network.Target!, ct);
            KeyValues.Put(networks, network, attachment => attachment.Target);
        }
        spec.Task().Networks = networks.Count > 0 ? networks : null;
    }

    private static async Task<string> IdOfAsync(Invocation cli, string name, CancellationToken ct) =>
        (await NameSearch.WithHintAsync(cli, NetworkClient.Kind, name, cli.Api.GetClusterNetworkAsync, ct)).Id;
}
