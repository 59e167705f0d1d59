namespace Orchestrator.Tests.Api.OpenApi;

internal static class ImageRoutes
{
    public static RouteRow[] Rows => [];
}
