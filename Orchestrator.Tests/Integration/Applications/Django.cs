namespace Orchestrator.Tests.Integration.Applications;

/// <summary>
/// A Django project that the deployment builds. A Celery worker stores each order in PostgreSQL, and the second release
/// works only after its migration.
/// </summary>
internal static class Django
{
    public static Application Shop => new()
    {
        Folder = "django",
        Images = ["django", "images", "redis"],
        Services = ["web", "worker", "db", "redis"],
        Update = new("RELEASE: 1", "RELEASE: 2", ["web", "worker"]),
        Volumes = ["app_postgres"],
        Configure = "swarmnet volume backup --dump postgres app_postgres",
        Backup = "swarmnet volume backup app_postgres",
        Restore = "swarmnet volume restore app_postgres",
        Write = "curl -fsS -X POST http://$HOST:8000/orders/$N",
        Read = "curl -fsS http://$HOST:8000/orders",
    };
}
