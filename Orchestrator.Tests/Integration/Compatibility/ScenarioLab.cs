using System.Diagnostics;
using System.Globalization;
using Orchestrator.Tests.Support.Compatibility;

namespace Orchestrator.Tests.Integration.Compatibility;

/// <summary>Lab hosts on which scenarios run one after another, each in a shell with the functions of <c>shell.sh</c>.</summary>
internal sealed class ScenarioLab : IAsyncDisposable
{
    private static readonly TimeSpan ShellLimit = TimeSpan.FromMinutes(8);

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("swarmnet-compat-");
    private readonly Lab _lab;
    private readonly string _daemon;
    private int _shells;

    private ScenarioLab(Lab lab, string daemon) => (_lab, _daemon) = (lab, daemon);

    public static async Task<ScenarioLab> StartAsync(ClusterKind kind, string daemon)
    {
        // The recordings quote the engine's messages, which differ between the image stores.
        var hosts = kind == ClusterKind.Shared ? await Lab.UpAsync(2, overlay2Hosts: [1, 2]) : await Lab.HostsAsync(3);
        var lab = new ScenarioLab(hosts, daemon);
        try
        {
            if (kind != ClusterKind.None)
                await lab.ShellAsync([], daemon, ["set -e", kind == ClusterKind.Shared ? "start_shared_cluster" : "start_cluster 3"]);
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    public async Task<OrderedDictionary<string, StepResult>> RunAsync(ScenarioRun run, string transcripts)
    {
        var isShared = run.Scenario.Cluster == ClusterKind.Shared;
        // Scenarios with their own cluster start daemons, which is not possible from within a host.
        string[] place = run.Variant.StartsWith("remote", StringComparison.Ordinal) ? [.. _lab.Command, "client"]
            : isShared ? [.. _lab.RunIn(1)] : [];
        var folder = await ShellAsync(place, run.Client,
        [
            $"enter {run.Variant} # {run.Scenario.Name}",
            .. run.Scenario.Steps.Select((step, index) =>
                $"step {index} {Quote(step.Kind == StepKind.Until ? $"retry {Quote(step.Command)}" : step.Command)}"),
        ]);
        var results = new OrderedDictionary<string, StepResult>();
        await using var transcript = File.CreateText(
            Path.Combine(transcripts, $"{run.Scenario.Name}.{run.Variant}{(run.Client == _daemon ? "" : ".old-client")}.txt"));
        foreach (var (index, step) in run.Scenario.Steps.Index())
        {
            var (output, errors, end) = (Read(folder, $"{index}.out"), Read(folder, $"{index}.err"), Read(folder, $"{index}.end").Split());
            await transcript.WriteLineAsync($"$ {step.Key}\n{output}{errors}[exit code {end[0]} after {end[1]} ms]");
            var result = StepResult.From(step.Kind, int.Parse(end[0], CultureInfo.InvariantCulture), output);
            results[step.Key] = result with
            {
                Lines = [.. result.Lines.Select(line => HidePaths(line, folder))],
                Errors = errors.Trim(),
            };
        }
        return results;
    }

    public async ValueTask DisposeAsync()
    {
        await _lab.DisposeAsync();
        _root.Delete(recursive: true);
    }

    private static string Read(string folder, string name) => File.ReadAllText(Path.Combine(folder, name));

    private static string Quote(string text) => $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private string HidePaths(string line, string folder) => line
        .Replace(folder, "<scenario>", StringComparison.Ordinal)
        .Replace(_root.FullName, "<cluster>", StringComparison.Ordinal)
        .Replace(_lab.Directory, "<lab>", StringComparison.Ordinal);

    /// <summary>Returns the shell's folder, which has the results of its steps.</summary>
    private async Task<string> ShellAsync(string[] place, string client, string[] lines)
    {
        var folder = _root.CreateSubdirectory($"shell-{_shells++}").FullName;
        var script = Path.Combine(folder, "script");
        await File.WriteAllLinesAsync(script,
        [
            $"CLIENT={Quote(client)} DAEMON={Quote(_daemon)} CLUSTER={_root.FullName} FOLDER={folder}",
            $"LAB={_lab.Directory} NET={_lab.Network} lab=({string.Join(' ', _lab.Command.Select(Quote))})",
            $"source {Quote(Path.Combine(Scripts.Folder, "shell.sh"))}",
            .. lines,
        ]);
        using var shell = Process.Start("/usr/bin/env", [.. place, "bash", script]);
        using var limit = new CancellationTokenSource(ShellLimit);
        await using (limit.Token.Register(() => shell.Kill(entireProcessTree: true)))
            await shell.WaitForExitAsync();
        if (shell.ExitCode != 0)
            throw new AssertionException($"the shell ended with exit code {shell.ExitCode}: {lines[0]}\n{Read(folder, "log")}");
        return folder;
    }
}
