using System.Collections.Frozen;
using static Orchestrator.Core.Access.Verb;

namespace Orchestrator.Core.Access;

/// <summary>The permissions that a role can contain. Those of nodes, webhooks and metrics are not among them.</summary>
public static class PermissionCatalog
{
    /// <summary>Each gives a service control of its node. See <see cref="Verb.Use"/>.</summary>
    public static readonly ImmutableArray<string> HostKinds =
    [
        "host-mount", "docker-socket", "host-namespace", "host-port", "device", "capability", "privileged",
        "process-runtime", "cloud-metadata",
    ];

    private static readonly FrozenSet<Permission> InNamespace = Join(
        On("service", Read, Create, Update, Delete, Plan, Rollback),
        On("secret", Read, Create, Update, Delete, Rollback),
        On("config", Read, Create, Update, Delete, Rollback),
        On("network", Read, Create, Delete, Prune),
        On("service-name", Read, Create, Update, Delete),
        On("volume", Read, Update, Delete),
        On("volume-backup", Read, Create, Update, Delete),
        On("deploy-webhook", Read, Create, Delete),
        On("service-account", Read, Create, Delete),
        On("built-image", Create, Plan),
        On("task-archive", Read, Update),
        Permission.Each(Create, "exec", "port-forward"),
        Permission.Each(Read, "audit", "event", "image", "info", "log", "node", "overview", "task", "usage"),
        Permission.Each(Read, "certificate", "route"),
        Permission.Each(Update, "certificate"),
        HostKinds.Select(kind => new Permission(Use, kind))).ToFrozenSet();

    /// <summary>In the order of kinds, then verbs.</summary>
    public static readonly ImmutableArray<Permission> All =
    [
        .. Join(
            InNamespace,
            On("access-settings", Read, Update),
            On("backup", Create),
            On("cluster", Create, Update),
            On("container", Create, Update, Delete),
            On("container-file", Read, Update),
            On("container-process", Read, Create, Update),
            On("encryption-key", Read, Update),
            On("engine-host", Read, Update, Prune),
            On("engine-image", Read, Create, Update, Delete),
            On("engine-volume", Create, Delete),
            On("event-webhook", Read, Create, Update, Delete),
            On("gateway-settings", Read, Update),
            On("identity-provider", Read, Create, Update, Delete),
            On("image", Create, Delete, Plan, Prune),
            On("log-level", Read, Update),
            On("membership", Create, Delete),
            On("namespace", Create, Update, Delete),
            On("network", Update),
            On("node", Update, Delete),
            On("node-role", Update),
            On("placement", Update),
            On("plugin", Read, Update),
            On("registry-login", Create),
            On("role", Read, Create, Update, Delete),
            On("user", Read, Create, Update, Delete),
            On("web-ui-token", Read, Create, Delete),
            Permission.Each(Read, "container-log", "container-usage", "diagnosis", "engine", "join-token", "metric"))
            .OrderBy(permission => permission.Kind, StringComparer.Ordinal).ThenBy(permission => permission.Verb),
    ];

    private static readonly FrozenDictionary<string, Permission> ByText =
        All.ToFrozenDictionary(permission => permission.ToString(), StringComparer.Ordinal);

    /// <summary>Whether a binding in one namespace can grant it. The others need a cluster-wide binding.</summary>
    public static bool IsNamespaced(Permission permission) => InNamespace.Contains(permission);

    /// <param name="text">such as <c>update service</c></param>
    public static Permission? Find(string text) => ByText.GetValueOrDefault(text);

    private static IEnumerable<Permission> On(string kind, params Verb[] verbs) =>
        verbs.Select(verb => new Permission(verb, kind));

    private static IEnumerable<Permission> Join(params IEnumerable<Permission>[] parts) =>
        parts.SelectMany(part => part);
}
