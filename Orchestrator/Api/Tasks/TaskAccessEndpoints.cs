using Microsoft.AspNetCore.Routing;

namespace Orchestrator.Api.Tasks;

internal sealed class TaskAccessEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) => _ = context;
}
