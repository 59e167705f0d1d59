using System.CommandLine;

namespace Orchestrator.Client.Commands.Secrets;

/// <summary>Creates new versions of secrets and configs (task files), from a file or from an older version.</summary>
internal static class TaskFileUpdate
{
    private const string Refresh = "--refresh";

    public static CliCommand Build(ArgumentKind kind)
    {
        var (noun, isSecret) = (kind.Name, kind == TaskFileClient.Secret);
        Option[] refresh = isSecret
            ? [Flag.Switch(Refresh, "Keep the driver, and replace the tasks so that they get new values")]
            : [];
        return new(
            $"{noun} update", $"Create a new version of a {noun} and roll it out to the services that use it.",
            (run, ct) => UpdateAsync(run, kind, ct))
        {
            Examples =
            [
                $"swarmnet {noun} update my_{noun} ./file.txt",
                $"printf '%s' \"$VALUE\" | swarmnet {noun} update my_{noun} -",
            ],
            Usage = isSecret ? "SECRET [FILE|-]" : "CONFIG FILE|-",
            MinArguments = isSecret ? 1 : 2,
            MaxArguments = 2,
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
            (run, ct) => RollBackAsync(run, kind, ct))
        {
            Examples = [$"swarmnet {noun} rollback my_{noun}", $"swarmnet {noun} rollback --to 2 my_{noun}"],
            OneName = kind,
            Flags =
            [
                Flag.Text("--to", $"Version to restore: see swarmnet {noun} history", "version"), DryRunFlag,
            ],
        };
    }

    private static Option DryRunFlag => Flag.Switch("--dry-run", "Only show which services would be updated");

    private static async Task<int> UpdateAsync(Invocation run, ArgumentKind kind, CancellationToken ct)
    {
        var refreshes = kind == TaskFileClient.Secret && run.IsOn(Refresh);
        var request = new TaskFileSpecDto
        {
            Labels = run.Map("--label"),
            Driver = DriverFlags.Read(run, kind, refreshes ? Refresh : null),
            Templating = run.Text("--template-driver") is { } driver ? new() { Name = driver } : null,
        };
        if (run.Arguments.Count > 1)
            request.Data = await TaskFileCreate.ReadAsync(run, kind.Name, run.Arguments[1], ct);
        if (refreshes && (await run.Api.InspectFileAsync(kind, run.Arguments[0], ct)).Read().Spec.Driver is null)
            throw new CliException(
                ExitCode.Failed, $"secret {run.Arguments[0]} has no driver", null, "Name a file with the new data.");
        return await AddVersionAsync(run, kind, name => run.Api.CreateFileVersionAsync(kind, name, request, ct), ct);
    }

    private static Task<int> RollBackAsync(Invocation run, ArgumentKind kind, CancellationToken ct)
    {
        var to = run.Count("--to");
        return AddVersionAsync(run, kind, name => run.Api.RollBackFileAsync(kind, name, to, ct), ct);
    }

    private static async Task<int> AddVersionAsync(
        Invocation run, ArgumentKind kind, Func<string, Task<TaskFileCreateResponseDto>> create, CancellationToken ct)
    {
        var name = run.Arguments[0];
        var before = await TaskFileHistory.VersionsAsync(run, kind, name, ct);
        if (before[0].Stack is { } stack)
            run.Error.WriteLine($"Warning: the next deployment of stack {stack} sets {name} from the stack's files "
                + "again. Change it there too.");
        if (run.IsOn("--dry-run"))
        {
            var followers = before.SelectMany(version => version.Services).Where(service => service.Follow != false);
            run.Out.WriteLine($"Nothing was changed. The update would create version {before[0].Number + 1}."
                + NamesWithPrefix(" Services that would be updated: ", followers));
            return ExitCode.Ok;
        }
        var response = await create(name);
        if (response.Id == before[0].Id)
        {
            run.Out.WriteLine($"{name}: version {before[0].Number} already has this data");
            return ExitCode.Ok;
        }
        var after = await TaskFileHistory.VersionsAsync(run, kind, name, ct);
        var created = after.FirstOrDefault(version => version.Id == response.Id) ?? after[0];
        run.Out.WriteLine($"{name}: version {created.Number}" + NamesWithPrefix(", rolling out to ", created.Services));
        return ExitCode.Ok;
    }

    private static string NamesWithPrefix(string before, IEnumerable<FileUserDto> services)
    {
        var names = string.Join(", ", services.Select(service => service.Name).Distinct());
        return names.Length > 0 ? before + names : "";
    }
}
