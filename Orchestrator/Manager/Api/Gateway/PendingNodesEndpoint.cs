using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>Lists the nodes that may not enforce the current access rules of some services yet.</summary>
internal sealed class PendingNodesEndpoint(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/swarmnet/v1/gateway/pending", ListAsync).Requires(Verb.Read, "service");

    private async Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var index = http.Number("index", "index") ?? state.Index;
        var enforcing = EnforcingNodes.Of(state, [.. ServicesOf(state, http)]);
        IReadOnlyList<NodeId> behind = [];
        if (enforcing.Count > 0 && manager.Leader is { } leader)
            behind = await leader.NodesBehindAsync(index, http.RequestAborted)
                ?? throw ApiException.Unavailable("the leader did not respond: try again");
        var pending = enforcing.IntersectBy(behind, node => node.Id)
            .OrderBy(node => node.Description.Hostname, StringComparer.Ordinal)
            .ToLookup(node => node.IsReady, node => node.Description.Hostname);
        var dto = new PendingNodesDto
        {
            Index = index, Connected = [.. pending[true]], Disconnected = [.. pending[false]],
        };
        await Respond.JsonAsync(http, dto, RouteJson.Wire.PendingNodesDto);
    }

    private static IEnumerable<Service> ServicesOf(StateSnapshot state, HttpContext http)
    {
        if (http.Argument("service") is { Length: > 0 } name)
            return [Lookups.Service(state, name)];
        if (http.Argument("stack") is { Length: > 0 } stack)
            return FeatureIndex.InStack(state, stack);
        if (http.Argument("secret") is not { Length: > 0 } id)
            return state.AllNamespaces.Services.Values;
        var file = state.Secrets.GetValueOrDefault(id)?.Name;
        return state.Services.Values.Where(service =>
            GatewayOptions.PasswordFilesOf(service.Spec.Labels).Contains(file, StringComparer.OrdinalIgnoreCase));
    }
}
