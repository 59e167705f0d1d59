namespace Orchestrator.Tests.Api.OpenApi;

internal static class TaskAccessRoutes
{
    public static RouteRow[] Rows => [];
}
