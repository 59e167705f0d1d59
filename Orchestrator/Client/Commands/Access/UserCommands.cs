using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class UserCommands
{
    public static CliCommand BuildList() => new("user ls", "List the users.", async (run, ct) =>
    {
        var users = await run.Api.ListUsersAsync(ct);
        new ListView<UserDto>(
            [
                new("Name", "NAME", user => user.Name),
                new("Roles", "ROLES", user => string.Join(", ", user.Roles)),
                new("Credentials", "CREDENTIALS",
                    user => Numbers.Text((ulong)user.Credentials.Count(item => item.ExpiresAt > run.Now))),
                new("CreatedAt", "CREATED", user => Ages.Ago(user.CreatedAt, run.Now)),
            ], ["Name", "Roles", "Credentials", "CreatedAt"]).Write(run, users, user => user.Name);
        return ExitCode.Ok;
    })
    {
        Examples = ["swarmnet user ls"], Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    public static CliCommand BuildInspect() => new(
        "user inspect", "Show the roles and credentials of users.", (run, ct) => InspectRun.ShowAsync(
            run, name => run.Api.InspectUserAsync(name, ct), user =>
            {
                var text = new PrettyText(run.Out);
                text.Line("Name", user.Name);
                text.List("Roles", user.Roles);
                text.List("Credentials", [.. user.Credentials.Select(item =>
                    $"{item.Id} ({item.Kind}, {(item.ExpiresAt > run.Now ? "expires" : "expired")} "
                    + $"{item.ExpiresAt:yyyy-MM-dd HH:mm} UTC)")]);
            }))
    {
        Examples = ["swarmnet user inspect --pretty dev"],
        Names = AccessClient.UserKind,
        Flags = InspectRun.Flags("{{.Roles}}"),
    };

    public static CliCommand BuildUpdate() => new("user update", "Add or remove roles of a user.", async (run, ct) =>
    {
        var update = new UserUpdateDto { AddRoles = run.List("--role-add"), RemoveRoles = run.List("--role-rm") };
        if (update.AddRoles.Count + update.RemoveRoles.Count == 0)
            throw CliException.Usage("nothing to change: use --role-add or --role-rm");
        await run.Api.UpdateUserAsync(run.Arguments[0], update, ct);
        run.Out.WriteLine(run.Arguments[0]);
        return ExitCode.Ok;
    })
    {
        Examples = ["swarmnet user update --role-add deployer:shop --role-rm viewer:shop dev"],
        OneName = AccessClient.UserKind,
        Flags =
        [
            Flag.List("--role-add", $"Grant a role: {CredentialCommands.RoleSyntax}", "role"),
            Flag.List("--role-rm", $"Remove a role: {CredentialCommands.RoleSyntax}", "role"),
        ],
    };

    public static CliCommand BuildRemove() => new(
        "user rm", "Remove users, and end their open streams.",
        (run, ct) => BatchRun.EchoEachAsync(run, name => run.Api.RemoveUserAsync(name, ct)))
    {
        Examples = ["swarmnet user rm dev"], Names = AccessClient.UserKind,
    };
}
