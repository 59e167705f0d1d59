using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The network that all manifests of a namespace share. It belongs to no stack.</summary>
internal static class NamespaceNetworks
{
    /// <summary>A network that a user has created lacks it, and is never removed.</summary>
    private const string Label = StackLabels.SharedNetwork;

    public static async Task RemoveUnusedAsync(Invocation cli, TextWriter log, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = NetworkRemove.RequestTimeout };
        var networks = await cli.Api.ListNetworksAsync(FilterSyntax.ToJson([new("label", Label)]), ct);
        foreach (var network in networks.Where(network => network.Labels?.ContainsKey(Label) == true))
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
