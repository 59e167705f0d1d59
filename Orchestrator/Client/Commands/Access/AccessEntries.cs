using Orchestrator.Client.Commands.Queues;

namespace Orchestrator.Client.Commands.Access;

internal static class AccessEntries
{
    public static CommandEntry[] All =>
    [
        new("user", "Manage users and their credentials", CommandTopic.Access)
        {
            Children =
            [
                new("create", "Create a user and a credential") { Build = CredentialCommands.BuildCreate },
                new("issue", "Issue another credential to a user") { Build = CredentialCommands.BuildIssue },
                new("revoke", "Revoke credentials of a user") { Build = CredentialCommands.BuildRevoke },
                new("ls", "List the users") { Aliases = ["list"], Build = UserCommands.BuildList },
                new("inspect", "Show the details of users") { Build = UserCommands.BuildInspect },
                new("update", "Add or remove roles of a user") { Build = UserCommands.BuildUpdate },
                new("rm", "Remove users") { Aliases = ["remove"], Build = UserCommands.BuildRemove },
            ],
        },
        new("role", "Manage roles", CommandTopic.Access)
        {
            Children =
            [
                new("create", "Create a custom role") { Build = RoleCommands.BuildCreate },
                new("ls", "List the roles") { Aliases = ["list"], Build = RoleCommands.BuildList },
                new("inspect", "Show the permissions of roles") { Build = RoleCommands.BuildInspect },
                new("update", "Add or remove permissions of a custom role") { Build = RoleCommands.BuildUpdate },
                new("rm", "Remove custom roles") { Aliases = ["remove"], Build = RoleCommands.BuildRemove },
            ],
        },
        new("namespace", "Manage namespaces and their quotas", CommandTopic.Access)
        {
            Children =
            [
                new("create", "Create a namespace") { Build = NamespaceCommands.BuildCreate },
                new("ls", "List the namespaces") { Aliases = ["list"], Build = NamespaceCommands.BuildList },
                new("update", "Change the quota or queue of a namespace") { Build = NamespaceCommands.BuildUpdate },
                new("rm", "Remove empty namespaces") { Aliases = ["remove"], Build = NamespaceCommands.BuildRemove },
            ],
        },
        new("queue", "Show how namespaces share the cluster", CommandTopic.Access)
        {
            Children =
            [
                new("ls", "List the queues") { Aliases = ["list"], Build = QueueCommands.BuildList },
                new("inspect", "Show the details of queues") { Build = QueueCommands.BuildInspect },
            ],
        },
        new("access", "Manage the API's addresses and CA, and the allowed registries", CommandTopic.Access)
        {
            Children =
            [
                new("inspect", "Show the access settings") { Build = AccessSettingsCommands.BuildInspect },
                new("update", "Change the access settings") { Build = AccessSettingsCommands.BuildUpdate },
                new("ca", "Show or rotate the API's CA certificate") { Build = AccessSettingsCommands.BuildCa },
            ],
        },
        new("whoami", "Show your user, namespace and roles", CommandTopic.Access)
        {
            Build = IdentityCommands.BuildWhoAmI,
        },
        new("can-i", "Check whether a permission is granted", CommandTopic.Access)
        {
            Build = IdentityCommands.BuildCanI,
        },
        new("audit", "Search the audit log", CommandTopic.Access) { Build = AuditCommand.Build },
    ];
}
