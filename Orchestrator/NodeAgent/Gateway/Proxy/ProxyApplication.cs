using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

internal sealed class ProxyApplication(
    ProxyState state, RetryingForwarder forwarder, AccessLogWriter? log, ProxyLimits limits, TimeProvider time)
    : IHttpApplication<Exchange>
{
    private readonly Lazy<ResponseCompressor> _compressor = new(() => new ResponseCompressor());

    public Exchange CreateContext(IFeatureCollection contextFeatures)
    {
        // Kestrel keeps one context for each HTTP/1 connection or pooled HTTP/2 stream.
        var container = (IHostContextContainer<Exchange>)contextFeatures;
        var exchange = container.HostContext ??=
            new Exchange(contextFeatures.GetRequiredFeature<ClientConnection>(), limits, time);
        exchange.Begin(contextFeatures);
        return exchange;
    }

    public async Task ProcessRequestAsync(Exchange context)
    {
        context.Connection.EndPending(); // it has sent a request, so it is no longer evicted to admit new connections
        if (state.IsDraining)
            context.CloseAfterResponse();
        var table = state.Table;
        var reply = RequestValidation.Check(context) ?? (context.Connection.Kind == ListenerKind.Mesh
            ? MeshRequests.Admit(context, table)
            : await GatewayRequests.AdmitAsync(context, table, state.Health, forwarder.Held));
        if (reply is null && context.Route is { Policy.Compresses: true })
            await _compressor.Value.RunAsync(context, ForwardAsync);
        else
            reply ??= await forwarder.ForwardAsync(context);
        if (reply is not null)
            await context.ReplyAsync(reply);
    }

    public void DisposeContext(Exchange context, Exception? exception)
    {
        if (exception is not null)
            context.Fail(StatusCodes.Status500InternalServerError, exception.GetType().Name);
        if (context.Upstream is { } upstream)
        {
            if (context.AttemptCount > 0)
                upstream.ErrorRate.Record(context.Status, context.HasFailedLate);
            upstream.Counters.Count(context);
            if (context is { Route: { } route, AttemptCount: > 0 })
                upstream.Failures.Record(route.Spec, context.Status, context.Duration);
            if (upstream.Service.Http.LogsRequests)
                log?.Add(context);
        }
        else if (context.Status == StatusCodes.Status404NotFound)
            state.CountUnrouted();
        context.End();
    }

    private async Task ForwardAsync(Exchange exchange)
    {
        if (await forwarder.ForwardAsync(exchange) is { } reply)
            await exchange.ReplyAsync(reply);
    }
}
