namespace Orchestrator.Client.Commands.Contexts;

internal static class ContextCommands
{
    public static CommandEntry[] Entries =>
    [
        new("context", "Manage connections to remote clusters", CommandTopic.Access)
        {
            Children =
            [
                new("import", "Create a context from a file") { Build = ContextChanges.BuildImport },
                new("create", "Create a context") { Build = ContextChanges.BuildCreate },
                new("update", "Update a context") { Build = ContextChanges.BuildUpdate },
                new("ls", "List the contexts") { Aliases = ["list"], Build = ContextListing.BuildList },
                new("use", "Set the current context") { Build = ContextChanges.BuildUse },
                new("show", "Print the name of the current context") { Build = ContextListing.BuildShow },
                new("inspect", "Show the details of contexts") { Build = ContextListing.BuildInspect },
                new("login", "Log in with an identity provider") { Build = ContextLogin.Build },
                new("logout", "Delete the tokens of a login") { Build = ContextLogin.BuildLogout },
                new("rm", "Remove contexts") { Aliases = ["remove"], Build = ContextChanges.BuildRemove },
            ],
        },
        new("system", "Internal commands", CommandTopic.Host)
        {
            Hidden = true,
            Children = [new("dial-stdio", "Serve an ssh:// client") { Hidden = true, Build = DialStdio.Build }],
        },
    ];
}
