using static Orchestrator.Core.Access.Verb;

namespace Orchestrator.Core.Access;

/// <summary>The roles for users. Only <see cref="AccessRole.Admin"/> allows root access to a node.</summary>
public static class BuiltInRoles
{
    public const string AdminName = "admin";

    private static readonly AccessRole Viewer = new(Permission.Each(
        Read, "certificate", "config", "event", "image", "info", "log", "network", "node", "overview", "route",
        "secret", "service", "service-account", "service-name", "task", "usage", "volume", "volume-backup"));

    private static readonly AccessRole Deployer = new(
        Viewer.Permissions,
        Permission.Each(Read, "deploy-webhook", "task-archive"),
        Permission.Each(
            Create, "config", "deploy-webhook", "exec", "network", "port-forward", "secret", "service",
            "service-account"),
        Permission.Each(Update, "certificate", "config", "secret", "service", "task-archive", "volume"),
        Permission.Each(
            Delete, "config", "deploy-webhook", "network", "secret", "service", "service-account", "volume"),
        Permission.Each(Create, "built-image", "service-name", "volume-backup"),
        Permission.Each(Update, "service-name", "volume-backup"),
        Permission.Each(Delete, "service-name", "volume-backup"),
        Permission.Each(Rollback, "config", "secret", "service"),
        Permission.Each(Plan, "built-image", "service"),
        Permission.Each(Prune, "network"));

    private static readonly AccessRole Operator = new(
        Deployer.Permissions,
        Permission.Each(Read, "access-settings", "audit", "diagnosis", "log-level", "metric", "role", "user"),
        Permission.Each(Read, "gateway-settings"),
        Permission.Each(Update, "log-level", "node", "placement"),
        Permission.Each(Delete, "node"),
        Permission.Each(Prune, "image"));

    /// <summary>Each includes the ones before it.</summary>
    public static ImmutableArray<string> Names { get; } = ["viewer", "deployer", "operator", AdminName];

    public static AccessRole? Find(string name) => name switch
    {
        "viewer" => Viewer,
        "deployer" => Deployer,
        "operator" => Operator,
        AdminName => AccessRole.Admin,
        _ => null,
    };

    /// <summary>Whether a binding that names no namespace applies to the whole cluster.</summary>
    public static bool IsClusterWide(string name) => name is "operator" or AdminName;
}
