using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The network that all manifests of a namespace share. It belongs to no stack.</summary>
internal static class NamespaceNetworks
{
    /// <summary>Set if a deployment created the network. One that a user created is never removed.</summary>
    private const string Label = "com.swarmnet.common";

    public static NetworkCreateDto WithLabel(NetworkCreateDto request) => request with
    {
        Labels = (request.Labels ?? ImmutableDictionary<string, string>.Empty).ToImmutableDictionary()
            .SetItem(Label, "true"),
    };

    public static bool HasLabel(IReadOnlyDictionary<string, string>? labels) => labels?.ContainsKey(Label) == true;

    public static async Task RemoveUnusedAsync(Invocation cli, TextWriter log, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = NetworkRemove.RequestTimeout };
        var networks = await cli.Api.ListNetworksAsync(FilterSyntax.ToJson([new("label", Label)]), ct);
        foreach (var network in networks.Where(network => HasLabel(network.Labels)))
            try
            {
                await api.RemoveNetworkAsync(network.Id, ct);
                log.WriteLine($"Removing network {network.Name}");
            }
            catch (CliException e) when (e.Code == ErrorCodes.InUse || e.Status is 403 or 404)
            {
                // Other stacks use it, another namespace shares it, or it is gone.
            }
    }
}
