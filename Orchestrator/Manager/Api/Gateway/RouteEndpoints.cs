using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Gateway;

internal sealed class RouteEndpoints(ApiContext context)
{
    private const string Settings = "/swarmnet/v1/gateway";
    private const string SettingsKind = "gateway-settings";
    private const int MaxRanges = 500;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/routes", ListAsync).Requires(Verb.Read, "route");
        routes.MapGet(Settings, InspectAsync).Requires(Verb.Read, SettingsKind);
        routes.MapGet($"{Settings}/ports", PortsAsync).Requires(Verb.Read, "service");
        routes.MapPost($"{Settings}/update", UpdateAsync).Requires(Verb.Update, SettingsKind);
    }

    private async Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var only = http.Argument("service") is { Length: > 0 } name ? Lookups.Service(state, name) : null;
        var services = only is null ? state.Services.Values : [only];
        ILookup<string, string>? warnings = null;
        if (http.Flag("diagnose"))
            warnings = await DomainDiagnosis.WarningsAsync(
                manager, state, only ?? throw ApiException.Bad("diagnose requires a service"), http.RequestAborted);
        var gateway = new GatewayHealth(state);
        var routes = services.SelectMany(service => RouteMapper.ToDto(state, service, gateway, warnings, now))
            .OrderBy(route => route.Host, StringComparer.Ordinal).ThenBy(route => route.Path, StringComparer.Ordinal);
        await Respond.JsonAsync(http, [.. routes], RouteJson.Wire.IReadOnlyListRouteDto);
    }

    private Task InspectAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var settings = GatewayPorts.SettingsOf(state) ?? new GatewaySettings();
        var placement = GatewayPorts.PlacementOf(state);
        var nodes = state.Nodes.Values.Where(placement.Includes).Select(node => node.Description.Hostname);
        RouteProblem?[] problems = [new GatewayHealth(state).OfAnyRoute(), GatewayHealth.ChallengeProblem(state)];
        return Respond.JsonAsync(http, new GatewaySettingsDto
        {
            Version = new() { Index = settings.Meta.Version },
            TrustedProxies = settings.TrustedProxies,
            ProxyProtocolPeers = settings.ProxyProtocolPeers,
            HttpPort = placement.HttpPort,
            HttpsPort = placement.HttpsPort,
            Constraints = placement.Constraints,
            Nodes = [.. nodes.Order(StringComparer.Ordinal)],
            Warnings = [.. problems.OfType<RouteProblem>().Select(problem => problem.Message)],
        }, RouteJson.Wire.GatewaySettingsDto);
    }

    /// <summary>Deployers need the ports, but may not read the other settings.</summary>
    private Task PortsAsync(HttpContext http)
    {
        var placement = GatewayPorts.PlacementOf(context.RequireManager(http).State);
        var ports = new GatewayPortsDto { HttpPort = placement.HttpPort, HttpsPort = placement.HttpsPort };
        return Respond.JsonAsync(http, ports, RouteJson.Wire.GatewayPortsDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, RouteJson.Wire.GatewaySettingsDto);
        var trusted = Ranges(nameof(request.TrustedProxies), request.TrustedProxies);
        var peers = Ranges(nameof(request.ProxyProtocolPeers), request.ProxyProtocolPeers);
        await manager.CommitAndRespondAsync(http, state =>
        {
            var (old, now) = (GatewayPorts.SettingsOf(state), manager.Time.GetUtcNow());
            if ((old?.Meta.Version ?? 0) != request.Version.Index)
                throw ApiException.OutOfSequence();
            var next = (old ?? new GatewaySettings()) with
            {
                Meta = old?.Meta.Touched(now) ?? ObjectMeta.New(now),
                TrustedProxies = trusted ?? old?.TrustedProxies ?? [],
                ProxyProtocolPeers = peers ?? old?.ProxyProtocolPeers ?? [],
                Placement = PlacementUpdate.Apply(state, request, context.TlsPort),
            };
            return [old is null ? Change.Create(next) : Change.Update(next)];
        });
    }

    private static ImmutableArray<string>? Ranges(string field, IReadOnlyList<string>? texts) =>
        Wire.OptionalSet(field, texts, MaxRanges, text => GatewayOptions.ParseCidr(text) ?? throw ApiException.Bad(
            $"{field}: '{text}' is not an IP address or a CIDR range such as 10.0.0.0/8"));
}
