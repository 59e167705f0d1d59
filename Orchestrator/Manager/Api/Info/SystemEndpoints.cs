using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Info;

/// <summary>Endpoints that every host serves, whether or not it is in a cluster.</summary>
internal sealed class SystemEndpoints(ApiContext context, TimeProvider time)
{
    private static readonly byte[] Ok = "OK"u8.ToArray();
    private static readonly TimeSpan CountsTimeout = TimeSpan.FromSeconds(3);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapMethods("/_ping", [HttpMethods.Get, HttpMethods.Head], PingAsync).Requires(Verb.Read, "api");
        routes.MapGet("/info", InfoAsync).Requires(Verb.Read, "info");
        routes.MapGet("/version", VersionAsync).Requires(Verb.Read, "info");
        routes.MapGet("/swarmnet/v1/features", FeaturesAsync).Requires(Verb.Read, "api");
    }

    private Task FeaturesAsync(HttpContext http) => Respond.JsonAsync(http, new FeaturesDto
    {
        Pods = true, Format = Transaction.CurrentFormat, ClusterFormat = context.Manager?.Store.Current.Format ?? 0,
        Index = context.Manager?.Store.Current.Index ?? 0,
    }, FeatureJson.Wire.FeaturesDto);

    private async Task PingAsync(HttpContext http)
    {
        var response = http.Response;
        response.Headers.CacheControl = "no-cache, no-store, must-revalidate";
        response.Headers.Pragma = "no-cache";
        response.Headers["Swarm"] = InfoMapper.PingState(context.Node.Status);
        if (EngineForTaskSocket(http) is { } engine)
            response.Headers["Api-Version"] =
                ApiVersions.Text(await engine.PingAsync(NodeEngine.PingTimeout, http.RequestAborted));
        response.Headers["Builder-Version"] =
            context.Engines.Local is { } builder ? await builder.BuilderVersionAsync(http.RequestAborted) : "1";
        response.ContentType = "text/plain; charset=utf-8";
        var head = HttpMethods.IsHead(http.Request.Method);
        response.ContentLength = head ? 0 : Ok.Length;
        if (!head)
            await response.BodyWriter.WriteAsync(Ok, http.RequestAborted);
    }

    private async Task InfoAsync(HttpContext http)
    {
        var nodeInfo = InfoMapper.ToDto(context, time.GetUtcNow());
        var isClusterWide = Caller.Of(http).Has(new Permission(Verb.Read, "info"), Namespaces.All);
        var engine = isClusterWide ? EngineForTaskSocket(http) : null;
        if (engine is null)
        {
            if (!isClusterWide) // the counts would include the containers and images of other namespaces
                nodeInfo = nodeInfo with { Containers = 0, ContainersRunning = 0, ContainersStopped = 0, Images = 0 };
            else if (http.Request.Headers.UserAgent.Count > 0) // our CLI sends none, and must not wait for the engine
                await AddCountsAsync(nodeInfo, http.RequestAborted);
            await Respond.JsonAsync(http, nodeInfo, WireJson.Default.InfoDto);
            return;
        }
        var info = await engine.GetAsync("/info", http.RequestAborted, http.Version());
        info["Swarm"] = JsonSerializer.SerializeToNode(nodeInfo, WireJson.Default.InfoDto).Field("Swarm")?.DeepClone();
        await JsonTree.RespondAsync(http, info);
    }

    private async Task AddCountsAsync(InfoDto info, CancellationToken ct)
    {
        if (context.Engines.Local is not { } engine)
            return;
        try
        {
            var counts = await engine.GetAsync("/info", ct).WaitAsync(CountsTimeout, time, ct);
            info.Containers = (int)counts.Number("Containers");
            info.ContainersRunning = (int)counts.Number("ContainersRunning");
            info.ContainersPaused = (int)counts.Number("ContainersPaused");
            info.ContainersStopped = (int)counts.Number("ContainersStopped");
            info.Images = (int)counts.Number("Images");
        }
        catch (Exception e) when (e is ApiException or TimeoutException)
        {
            info.Warnings = [.. info.Warnings ?? [], $"WARNING: cannot count containers and images: {e.Message}"];
        }
    }

    private async Task VersionAsync(HttpContext http)
    {
        if (EngineForTaskSocket(http) is not { } engine)
        {
            await Respond.JsonAsync(http, InfoMapper.Version(context.Node.Engine), WireJson.Default.EngineVersionDto);
            return;
        }
        var version = await engine.GetAsync("/version", http.RequestAborted);
        version["ApiVersion"] = ApiVersions.Text(await engine.VersionAsync(http.RequestAborted));
        await JsonTree.RespondAsync(http, version);
    }

    /// <summary>A task socket is mounted into tasks in place of Docker's socket. Tools that use it select features by
    /// the Docker engine's version, so they get the engine's responses. Null on the daemon's own socket.</summary>
    private NodeEngine? EngineForTaskSocket(HttpContext http) =>
        RawConnection.KindOf(http) == ApiSocketKind.Daemon ? null : context.Engines.For(http).Clients.Local;
}
