using Microsoft.AspNetCore.Routing;

namespace Orchestrator.Api.Images;

internal sealed class ClusterImageEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) => _ = context;
}
