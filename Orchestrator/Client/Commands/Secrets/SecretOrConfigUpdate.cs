using System.CommandLine;
using Orchestrator.Client.Commands.Gateway;

namespace Orchestrator.Client.Commands.Secrets;

/// <summary>Creates new versions of secrets and configs, from a file or from an older version.</summary>
internal static class SecretOrConfigUpdate
{
    private const string Refresh = "--refresh";

    public static CliCommand Build(ArgumentKind kind)
    {
        var (noun, isSecret) = (kind.Name, kind == SecretOrConfigClient.Secret);
        Option[] refresh = isSecret
            ? [Flag.Switch(Refresh, "Keep the driver, and replace the tasks so that they get new values")]
            : [];
        return new(
            $"{noun} update", $"Create a new version of a {noun} and roll it out to the services that use it.",
            (cli, ct) => UpdateAsync(cli, kind, ct))
        {
            Examples =
            [
                $"swarmnet {noun} update my_{noun} ./file.txt",
                $"printf '%s' \"$VALUE\" | swarmnet {noun} update my_{noun} -",
            ],
            Usage = SecretOrConfigCreate.UsageOf(kind),
            Completes = kind,
            Flags =
            [
                Flag.List("--label", "Label, key=value; replaces all existing labels", alias: "-l"),
                Flag.Text("--template-driver", "golang: expand templates; \"\": disable templates", "driver"),
                .. DriverFlags.Of(kind), .. refresh, DryRunFlag,
            ],
        };
    }

    public static CliCommand BuildRollback(ArgumentKind kind)
    {
        var noun = kind.Name;
        return new(
            $"{noun} rollback", $"Create a new version of a {noun} with the data of an earlier version.",
            (cli, ct) => RollBackAsync(cli, kind, ct))
        {
            Examples = [$"swarmnet {noun} rollback my_{noun}", $"swarmnet {noun} rollback --to 2 my_{noun}"],
            NameArgument = kind,
            Flags =
            [
                Flag.Text("--to", $"Version to restore: see swarmnet {noun} history", "version"), DryRunFlag,
            ],
        };
    }

    private static Option DryRunFlag => Flag.Switch("--dry-run", "Only show which services would be updated");

    private static async Task UpdateAsync(Invocation cli, ArgumentKind kind, CancellationToken ct)
    {
        var refreshes = kind == SecretOrConfigClient.Secret && cli.IsOn(Refresh);
        var request = new TaskFileSpecDto
        {
            Labels = cli.Map("--label"),
            Driver = DriverFlags.Read(cli, kind, refreshes ? Refresh : null),
            Templating = cli.Text("--template-driver") is { } driver ? new() { Name = driver } : null,
        };
        if (cli.Arguments.Count > 1)
            request.Data = await SecretOrConfigCreate.ReadAsync(cli, kind.Name, cli.Arguments[1], ct);
        if (refreshes && (await cli.Api.InspectFileAsync(kind, cli.Arguments[0], ct)).Read().Spec.Driver is null)
            throw new CliException(
                ExitCode.Failed, $"secret {cli.Arguments[0]} has no driver", null, "Name a file with the new data.");
        await AddVersionAsync(
            cli, kind, name => cli.Api.CreateFileVersionAsync(kind, name, request, ct), ct);
    }

    private static Task RollBackAsync(Invocation cli, ArgumentKind kind, CancellationToken ct)
    {
        var to = cli.Count("--to");
        return AddVersionAsync(cli, kind, name => cli.Api.RollBackFileAsync(kind, name, to, ct), ct);
    }

    private static async Task AddVersionAsync(
        Invocation cli, ArgumentKind kind, Func<string, Task<TaskFileCreateResponseDto>> create, CancellationToken ct)
    {
        var name = cli.Arguments[0];
        var before = await SecretOrConfigHistory.VersionsAsync(cli, kind, name, ct);
        var response = cli.IsOn("--dry-run") ? null : await create(name);
        if (before[0].Stack is { } stack)
            cli.Error.WriteLine(kind == SecretOrConfigClient.Secret
                ? $"Warning: deployments of stack {stack} keep this content of {name} only until the stack's files "
                    + "change it. Change it there too."
                : $"Warning: the next deployment of stack {stack} resets {name}. Change it in the stack's files too.");
        if (response is null)
        {
            var followers = before.SelectMany(version => version.Services).Where(service => service.Follow != false);
            cli.Out.WriteLine($"Nothing was changed. The update would create version {before[0].Number + 1}."
                + NamesWithPrefix(" Services that would be updated: ", followers));
            return;
        }
        if (response.Id == before[0].Id)
            cli.Out.WriteLine($"{name}: version {before[0].Number} already has this data");
        else
            await ReportVersionAsync(cli, kind, response.Id, ct);
        if (kind == SecretOrConfigClient.Secret)
            await AccessRuleWait.ForSecretAsync(cli, response.Id, ct);
    }

    private static async Task ReportVersionAsync(Invocation cli, ArgumentKind kind, string id, CancellationToken ct)
    {
        var name = cli.Arguments[0];
        var after = await SecretOrConfigHistory.VersionsAsync(cli, kind, name, ct);
        var created = after.FirstOrDefault(version => version.Id == id) ?? after[0];
        cli.Out.WriteLine($"{name}: version {created.Number}" + NamesWithPrefix(", rolling out to ", created.Services));
        foreach (var service in created.Services.Where(service => service.OneShot is not null))
            cli.Error.WriteLine(service.OneShot == OneShotDto.Skipped
                ? cli.Hints.Apply($"Warning: one-shot {service.Name} is skipped, because a rollback has abandoned its "
                    + $"last run. To run it anyway: swarmnet service run {service.Name}")
                : $"One-shot {service.Name} runs with version {created.Number}");
        // The managers skip any other service that has completed, because an update would repeat it.
        var skipped = after.SelectMany(version => version.Services).Where(service => service.Follow != false)
            .ExceptBy(created.Services.Select(service => service.Name), service => service.Name);
        foreach (var service in created == after[0] ? skipped : [])
            cli.Error.WriteLine($"Warning: one-shot service {service.Name} keeps an earlier version, and does not run "
                + $"again. To run it with version {created.Number}, deploy it again.");
    }

    private static string NamesWithPrefix(string before, IEnumerable<FileUserDto> services)
    {
        var names = string.Join(", ", services.Select(service => service.Name).Distinct());
        return names.Length > 0 ? before + names : "";
    }
}
