using System.Net.NetworkInformation;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>Implements Docker's remote network driver API in a stateless helper process. Here "engine" means dockerd,
/// and "daemon" the swarmnet daemon. An <see cref="Attachment"/> holds a container's addresses on a network. The daemon
/// passes it in the endpoint options, and it is then stored in the alias of the container's interface.</summary>
internal sealed class PluginCalls(
    Connector vethPairs, HelperFile<DnsTable> dnsTable, AttachSocketClient daemon, ContainerResolvers dnsRedirects,
    HelperLog log)
{
    /// <summary>The daemon retries a container start when the engine's error contains this prefix.</summary>
    private const string RetryPrefix = "swarmnet: try again: ";

    private const int NextHopRoute = 0;
    private const int ConnectedRoute = 1;

    /// <summary>A lower bound only: the engine's IDs have 64 hexadecimal digits.</summary>
    private const int MinIdLength = 12;

    /// <returns>null for an unknown call</returns>
    internal async Task<string?> RespondAsync(PluginRequest request, CancellationToken ct)
    {
        try
        {
            return (await DispatchAsync(request, ct))?.ToJsonString();
        }
        catch (PluginException e)
        {
            return ErrorResponse(e.Message);
        }
        catch (Exception e) when (e is NetworkException or IOException)
        {
            return ErrorResponse(RetryPrefix + e.Message);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            // An engine that missed the response may repeat its call without the body.
            return ErrorResponse($"the {request.Path} request lacks required data: {e.Message}");
        }

        string ErrorResponse(string error)
        {
            log.Write($"{request.Path}: {error}");
            return new JsonObject { ["Err"] = error }.ToJsonString();
        }
    }

    private async Task<JsonObject?> DispatchAsync(PluginRequest request, CancellationToken ct)
    {
        switch (request.Path)
        {
            case "/Plugin.Activate":
                return new JsonObject { ["Implements"] = new JsonArray("NetworkDriver") };
            case "/NetworkDriver.GetCapabilities":
                return new JsonObject { ["Scope"] = "local", ["ConnectivityScope"] = "global" };
            case "/NetworkDriver.CreateEndpoint":
                return await CreateEndpointAsync(Body(request), ct);
            case "/NetworkDriver.Join":
                return await JoinSandboxAsync(Body(request), ct);
            case "/NetworkDriver.DeleteEndpoint":
                var endpoint = EndpointIdOf(Body(request));
                await dnsRedirects.LeaveAsync(endpoint, ct);
                await vethPairs.LeaveAsync(endpoint, ct);
                daemon.Leave(endpoint);
                return [];
            case "/NetworkDriver.EndpointOperInfo":
                return new JsonObject { ["Value"] = new JsonObject() };
            case "/NetworkDriver.CreateNetwork" or "/NetworkDriver.DeleteNetwork" or "/NetworkDriver.Leave"
                or "/NetworkDriver.AllocateNetwork" or "/NetworkDriver.FreeNetwork"
                or "/NetworkDriver.ProgramExternalConnectivity" or "/NetworkDriver.RevokeExternalConnectivity"
                or "/NetworkDriver.DiscoverNew" or "/NetworkDriver.DiscoverDelete":
                return [];
            default:
                return null;
        }
    }

    private async Task<JsonObject> CreateEndpointAsync(JsonElement call, CancellationToken ct)
    {
        var endpoint = EndpointIdOf(call);
        var requestedMac = call.TryGetProperty("Interface", out var given) ? given.Text("MacAddress") : "";
        var engineMac = requestedMac.Length > 0 && PhysicalAddress.TryParse(requestedMac, out var mac) ? mac : null;
        var isTask = call.TryGetProperty("Options", out var options)
            && options.Text(LabelNames.AttachOption).Length > 0;
        var attachment = isTask
            ? ParseTaskAttachment(options.Text(LabelNames.AttachOption))
            : await daemon.JoinAsync(endpoint, call.Text("NetworkID"), ct); // gets a standalone container's addresses
        string actualMac;
        try
        {
            actualMac = await vethPairs.JoinAsync(endpoint, attachment, engineMac, ct); // creates the interface
        }
        catch (NetworkException) when (!isTask)
        {
            daemon.Leave(endpoint);
            throw;
        }

        var created = new JsonObject { ["Address"] = $"{attachment.Address}/32" };
        if (attachment.Address6 is not null)
            created["AddressIPv6"] = $"{attachment.Address6}/128";

        // The engine rejects a response that sets a value which it has already chosen.
        if (engineMac is null)
            created["MacAddress"] = actualMac;
        return new JsonObject { ["Interface"] = created };
    }

    /// <summary>Rejects a manual start of an ended task's container, whose address may have been reused.</summary>
    private Attachment ParseTaskAttachment(string text)
    {
        var attachment = Attachment.Parse(text)
            ?? throw new PluginException($"invalid value for the option {LabelNames.AttachOption}: '{text}'");
        var isAddressInUse = dnsTable.Current.ZonesByIp.ContainsKey(attachment.Address.ToString());
        if (!isAddressInUse)
            throw new PluginException(
                $"the address {attachment.Address} no longer belongs to this container: its task has ended; swarmnet "
                + "starts a new task if the service needs one");
        return attachment;
    }

    private async Task<JsonObject> JoinSandboxAsync(JsonElement call, CancellationToken ct)
    {
        var endpoint = EndpointIdOf(call);
        if (await vethPairs.FindAsync(endpoint, ct) is not { } attachment)
            throw new NetworkException($"the container's interface {VethPair.OuterName(endpoint)} no longer exists");
        var containerDns = DnsOrigin.Of(dnsTable.Current, attachment.Address, namespaceOf: _ => null);
        if (attachment.HasDefaultRoute && call.Text("SandboxKey") is { Length: > 0 } sandbox)
            await dnsRedirects.JoinAsync(endpoint, sandbox, attachment, containerDns.Client, ct);

        var response = new JsonObject
        {
            ["InterfaceName"] = new JsonObject { ["SrcName"] = VethPair.InnerName(endpoint), ["DstPrefix"] = "eth" },
            ["StaticRoutes"] = StaticRoutes(attachment),
        };

        // The engine publishes ports only through the network that has the default route. If this driver returns no
        // gateway, the engine uses the container's bridge network, or adds docker_gwbridge as in Swarm mode.
        if (containerDns.Client is { IsStandalone: true })
            response["DisableGatewayService"] = containerDns.IsInternal;
        else if (!attachment.HasDefaultRoute)
            response["DisableGatewayService"] = true; // or the engine adds an interface to a bridge of its own
        else
        {
            response["Gateway"] = attachment.Gateway.ToString();
            if (attachment.Gateway6 is not null)
                response["GatewayIPv6"] = attachment.Gateway6.ToString();
        }
        return response;
    }

    private static JsonArray StaticRoutes(Attachment attachment)
    {
        List<JsonNode> routes = [Route($"{attachment.Gateway}/32", ConnectedRoute)];
        foreach (var subnet in attachment.ExtraSubnets.Prepend(attachment.Subnet))
            routes.Add(Route($"{subnet}", NextHopRoute, $"{attachment.Gateway}"));
        if (attachment.Gateway6 is not null)
        {
            routes.Add(Route($"{attachment.Gateway6}/128", ConnectedRoute));
            routes.Add(Route($"{attachment.Subnet6}", NextHopRoute, $"{attachment.Gateway6}"));
        }
        return new JsonArray([.. routes]);
    }

    private static JsonObject Route(string destination, int kind, string? hop = null)
    {
        var route = new JsonObject { ["Destination"] = destination, ["RouteType"] = kind };
        if (hop is not null)
            route["NextHop"] = hop;
        return route;
    }

    private static JsonElement Body(PluginRequest request) => JsonElement.Parse(request.Body.Span);

    private static string EndpointIdOf(JsonElement call)
    {
        var id = call.Text("EndpointID");
        return id.Length >= MinIdLength && id.All(char.IsAsciiLetterOrDigit)
            ? id
            : throw new PluginException($"'{id}' is not a valid endpoint ID");
    }
}
