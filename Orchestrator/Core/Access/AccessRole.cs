namespace Orchestrator.Core.Access;

/// <summary>A set of permissions. A new kind is open only to <see cref="Admin"/> until it is granted here.</summary>
public sealed class AccessRole(params IEnumerable<Permission>[] grants)
{
    private readonly HashSet<Permission> _grants = [.. grants.SelectMany(grant => grant)];

    public static AccessRole Admin { get; } = new();

    /// <summary>The permissions that a caller needs before presenting a credential.</summary>
    public static AccessRole Anonymous { get; } = new(Grant(Verb.Read, "ca-certificate", "sign-in"));

    /// <summary>Every authenticated user has it, in addition to the user's own roles.</summary>
    public static AccessRole Authenticated { get; } = new(
        Grant(Verb.Read, "api", "identity", "namespace", "web-ui-session"),
        Grant(Verb.Create, "command"));

    public static AccessRole MetricsScraper { get; } = new(Grant(Verb.Read, "metric"));

    public static AccessRole DeployWebhook { get; } = new(Grant(Verb.Update, "service-image"));

    public static AccessRole WebUiCookie { get; } = new(Grant(Verb.Read, "web-ui-file"));

    /// <summary>A read-only web UI token.</summary>
    public static AccessRole WebUiViewer { get; } = new(Grant(
        Verb.Read, "config", "diagnosis", "event", "identity", "info", "log", "log-level", "namespace", "network",
        "node", "overview", "route", "secret", "service", "task", "usage", "volume", "volume-backup",
        "web-ui-session", "web-ui-token"));

    /// <summary>A writable web UI token in the browser, which makes changes through commands and terminals.</summary>
    public static AccessRole WebUiEditor { get; } =
        new(WebUiViewer._grants, Grant(Verb.Create, "command", "exec"), HostAccess);

    /// <summary>A command that runs for a writable web UI token. It may write every kind of object of a stack.
    /// </summary>
    public static AccessRole WebUiCommand { get; } = new(
        WebUiViewer._grants,
        Grant(Verb.Read, "api", "image", "service-name"),
        Grant(Verb.Create, "config", "exec", "network", "secret", "service", "service-name", "volume-backup"),
        Grant(Verb.Update, "config", "node", "secret", "service", "service-name", "volume", "volume-backup"),
        Grant(Verb.Delete, "config", "network", "node", "secret", "service", "service-name", "volume-backup"),
        Grant(Verb.Plan, "service"),
        Grant(Verb.Rollback, "config", "secret", "service"),
        Grant(Verb.Update, "node-role"),
        HostAccess);

    /// <summary>A task with a read-only Docker socket. Its responses are also redacted.</summary>
    public static AccessRole ReadOnlySocket { get; } = new(Grant(
        Verb.Read, "api", "config", "container-log", "container-usage", "engine", "event", "info", "log", "network",
        "node", "secret", "service", "task"));

    /// <summary>A task with the socket mode <c>inspect</c>. Monitors also read the engine's disk usage.</summary>
    public static AccessRole InspectSocket { get; } = new(ReadOnlySocket._grants, Grant(Verb.Read, "engine-host"));

    public static AccessRole JoiningNode { get; } = new(Grant(Verb.Create, "node"));

    public static AccessRole Worker { get; } = new(
        Grant(Verb.Read, "ca-certificate", "engine-use", "leader"),
        Grant(Verb.Create, "agent-session", "attachment", "log", "node-certificate", "node-stream"),
        // A demoted manager must learn that it was removed. GroupAdmission admits only managers.
        Grant(Verb.Create, "raft-member"),
        Grant(Verb.Delete, "attachment", "membership", "volume-record"));

    public static AccessRole Manager { get; } = new(
        Worker._grants,
        Grant(Verb.Read, "log", "raft-link", "raft-member", "usage"),
        Grant(Verb.Create, "raft-stream", "stream-invitation"));

    /// <summary>The permissions that a custom role could contain too.</summary>
    public IEnumerable<Permission> Permissions => PermissionCatalog.All.Where(Allows);

    private static IEnumerable<Permission> HostAccess => Grant(Verb.Use, [.. PermissionCatalog.HostKinds]);

    public bool Allows(Permission permission) => this == Admin || _grants.Contains(permission);

    private static IEnumerable<Permission> Grant(Verb verb, params string[] kinds) => Permission.Each(verb, kinds);
}
