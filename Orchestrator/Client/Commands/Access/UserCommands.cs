using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class UserCommands
{
    public static CliCommand BuildList() => new("user ls", "List the users.", async (cli, ct) =>
    {
        var users = await cli.Api.ListUsersAsync(ct);
        new ListView<UserDto>(
            [
                new("Name", "NAME", user => user.Name),
                new("Roles", "ROLES", user => string.Join(", ", user.Roles)),
                new("Credentials", "CREDENTIALS",
                    user => Numbers.Text(user.Credentials.Count(item => item.ExpiresAt > cli.Now))),
                new("CreatedAt", "CREATED", user => Ages.Ago(user.CreatedAt, cli.Now)),
                new("CreatedTime", user => JsonText.Time(user.CreatedAt)),
            ]).Write(cli, users, user => user.Name);
    })
    {
        Examples = ["swarmnet user ls"], Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    public static CliCommand BuildInspect() => new(
        "user inspect", "Show the roles and credentials of users.", (cli, ct) => InspectRun.ShowAsync(
            cli, name => cli.Api.InspectUserAsync(name, ct), user =>
            {
                var text = new PrettyText(cli.Out);
                text.Line("Name", user.Name);
                text.List("Roles", user.Roles);
                text.List("Credentials", [.. user.Credentials.Select(item =>
                    $"{item.Id} ({item.Kind}, {(item.ExpiresAt > cli.Now ? "expires" : "expired")} "
                    + $"{item.ExpiresAt:yyyy-MM-dd HH:mm} UTC)")]);
            }))
    {
        Examples = ["swarmnet user inspect --pretty dev"],
        Names = AccessClient.UserKind,
        Flags = InspectRun.Flags("{{.Roles}}"),
    };

    public static CliCommand BuildUpdate() => new("user update", "Add or remove roles of a user.", async (cli, ct) =>
    {
        var update = new UserUpdateDto { AddRoles = cli.List("--role-add"), RemoveRoles = cli.List("--role-rm") };
        if (update.AddRoles.Count + update.RemoveRoles.Count == 0)
            throw CliException.Usage("nothing to change: use --role-add or --role-rm");
        await cli.Api.UpdateUserAsync(cli.Arguments[0], update, ct);
        cli.Out.WriteLine(cli.Arguments[0]);
    })
    {
        Examples = ["swarmnet user update --role-add deployer:shop --role-rm viewer:shop dev"],
        NameArgument = AccessClient.UserKind,
        Flags =
        [
            Flag.List("--role-add", $"Grant a role: {CredentialCommands.RoleSyntax}", "role"),
            Flag.List("--role-rm", $"Remove a role: {CredentialCommands.RoleSyntax}", "role"),
        ],
    };

    public static CliCommand BuildRemove() => new(
        "user rm", "Remove users, and end their open streams.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, name => cli.Api.RemoveUserAsync(name, ct)))
    {
        Examples = ["swarmnet user rm dev"], Names = AccessClient.UserKind,
    };
}
