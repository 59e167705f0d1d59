using System.CommandLine;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class RoleCommands
{
    private static IEnumerable<Option> RuleFlags =>
    [
        Flag.List("--allow", "Add permissions: VERBS:KINDS, such as read,update:service or '*:secret'", "rule"),
        Flag.List("--from", "Add the present permissions of another role", "role"),
        Flag.List("--remove", "Remove permissions, after all additions: VERBS:KINDS", "rule"),
    ];

    public static CliCommand BuildCreate() => new("role create", "Create a custom role.", async (cli, ct) =>
    {
        await cli.Api.CreateRoleAsync(RequestOf(cli), ct);
        cli.Out.WriteLine(cli.Arguments[0]);
    })
    {
        Examples =
        [
            "swarmnet role create releaser --from viewer --allow update,rollback:service",
            "swarmnet role create no-shell --from deployer --remove '*:exec,port-forward,task-archive'",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NAME"), Flags = RuleFlags,
    };

    public static CliCommand BuildUpdate() => new(
        "role update", "Add or remove permissions of a custom role.", async (cli, ct) =>
        {
            var request = RequestOf(cli);
            if (request.Allow.Count + request.From.Count + request.Remove.Count == 0)
                throw CliException.Usage("nothing to change: use --allow, --from or --remove");
            await cli.Api.UpdateRoleAsync(request, ct);
            cli.Out.WriteLine(cli.Arguments[0]);
        })
    {
        Examples = ["swarmnet role update --allow create:exec releaser"],
        NameArgument = AccessClient.RoleKind, Flags = RuleFlags,
    };

    public static CliCommand BuildList() => new("role ls", "List the roles.", async (cli, ct) =>
    {
        new ListView<RoleDto>(
            [
                new("Name", "NAME", role => role.Name),
                new("Type", "TYPE", role => role.BuiltIn ? "built-in" : "custom"),
                new("Permissions", "PERMISSIONS", role => Numbers.Text(role.Permissions.Count)),
            ]).Write(cli, await cli.Api.ListRolesAsync(ct), role => role.Name);
    })
    {
        Examples = ["swarmnet role ls"], Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    public static CliCommand BuildInspect() => new(
        "role inspect", "Show the permissions of roles.", (cli, ct) => InspectRun.ShowAsync(
            cli, name => cli.Api.InspectRoleAsync(name, ct), role =>
            {
                new PrettyText(cli.Out).Line("Name", role.Name);
                WritePermissions(cli.Out, role.Permissions);
            }))
    {
        Examples = ["swarmnet role inspect --pretty deployer"],
        Names = AccessClient.RoleKind,
        Flags = InspectRun.Flags("{{.Permissions}}"),
    };

    public static CliCommand BuildRemove() => new(
        "role rm", "Remove custom roles that nobody has.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, name => cli.Api.RemoveRoleAsync(name, ct)))
    {
        Examples = ["swarmnet role rm releaser"], Names = AccessClient.RoleKind,
    };

    /// <param name="permissions">each as <c>VERB KIND</c></param>
    public static void WritePermissions(TextWriter output, IEnumerable<string> permissions)
    {
        var table = new TextTable("KIND", "VERBS");
        foreach (var kind in permissions.Select(text => text.Split(' ')).GroupBy(words => words[^1], words => words[0]))
            table.Add(kind.Key, string.Join(", ", kind));
        table.WriteTo(output);
    }

    private static RoleRequestDto RequestOf(Invocation cli) => new()
    {
        Name = cli.Arguments[0], From = cli.List("--from"), Allow = cli.List("--allow"), Remove = cli.List("--remove"),
    };
}
