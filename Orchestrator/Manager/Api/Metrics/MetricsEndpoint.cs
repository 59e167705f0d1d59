using DotNext.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Serves this node's metrics for Prometheus, even without a quorum.</summary>
internal sealed class MetricsEndpoint(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) => routes.MapGet("/metrics", WriteAsync)
        .Requires(Verb.Read, "metric");

    private async Task WriteAsync(HttpContext http)
    {
        using var buffer = new PoolingArrayBufferWriter<byte>();
        await context.Metrics.WriteAsync(buffer, http.RequestAborted);
        await Respond.BytesAsync(http, StatusCodes.Status200OK, buffer.WrittenMemory, MetricText.ContentType);
    }
}
