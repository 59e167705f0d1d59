using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>Runs the shell blocks of the guides, by default on host 1 of a lab.</summary>
internal abstract partial class ManualTests
{
    protected const string Create = "swarmnet service create -q --no-resolve-image";

    protected LabCluster Cluster { get; private set; } = null!;

    protected DaemonProcess Manager { get; set; } = null!;

    protected Lab Lab => Cluster.Lab;

    protected string Repository => $"{Lab.Directory}/backups";

    [TearDown]
    public async Task DownAsync()
    {
        if (Cluster is null)
            return;
        if (Manager != Cluster.Manager)
            await Manager.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    protected async Task StartClusterAsync(int hosts, int[]? overlay2Hosts = null, string[]? arguments = null)
    {
        Cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts, arguments: arguments, overlay2Hosts: overlay2Hosts);
        Manager = Cluster.Manager;
        await RunAsync($"ln -s {Manager.Program} swarmnet");
    }

    protected async Task LoadImagesAsync(string archive)
    {
        var cached = await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", archive);
        await Lab.DockerAsync(1, "load", "-qi", cached.Succeeded());
    }

    /// <param name="file">relative to docs/data</param>
    protected string[] BlocksOf(string file, string heading)
    {
        var page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/data/{file}")
            .Replace("/mnt/backups", Repository).Replace("192.168.1.10", Lab.Address(1));
        var section = page.Split($"# {heading}\n")[1].Split("\n## ")[0];
        return [.. Block().Matches(section).Select(block => $"exec <<<y\n{block.Groups[1].Value}")];
    }

    /// <inheritdoc cref="BlocksOf"/>
    protected static string FirstYamlOf(string file) =>
        File.ReadAllText($"{Programs.RepositoryRoot}/docs/data/{file}").Split("```yaml\n")[1].Split("```")[0];

    protected async Task AwaitAsync(string command, string pattern) => await Eventually.Get(
        command, () => TryAsync(command), result => Regex.IsMatch(result.Output, pattern), TimeSpan.FromMinutes(3));

    /// <summary>Each command gets its own time limit.</summary>
    protected async Task RunEachAsync(string script)
    {
        foreach (var command in script.Replace("\\\n", "").Split('\n'))
            await RunAsync(command);
    }

    protected async Task<string> RunAsync(string script)
    {
        var result = await TryAsync(script);
        await TestContext.Out.WriteLineAsync($"{result}");
        return result.Succeeded();
    }

    /// <summary>The command that selects the host and the environment of a script.</summary>
    protected virtual string[] Shell =>
    [
        .. Lab.RunIn(1), "env", $"HOME={Lab.Project}", $"SWARMNET_HOST=unix://{Manager.Socket}", $"DOCKER_HOST=unix://{Lab.Socket(1)}",
    ];

    protected Task<ProgramResult> TryAsync(string script) =>
        Programs.RunAsync(Shell[0], [.. Shell[1..], "bash", "-ec", $"PATH=~:$PATH; cd; {script}"]);

    [GeneratedRegex("```sh\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();
}
