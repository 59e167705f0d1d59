using System.Diagnostics;
using Orchestrator.Tests.Support.Stacks;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>
/// Deploys real-world Compose files to a cluster with a real engine and compares the results with Docker Swarm's.
/// The files are under <c>compose</c> in the folder that <c>SWARMNET_TEST_FILES</c> names.
/// </summary>
[Category("Lab")]
internal sealed class ComposeFilesLabTests
{
    /// <summary>Stacks that one run of the script compares: a busy machine needs some seconds for each.</summary>
    private const int AtOnce = 8;

    private const string Indent = "       ";

    /// <summary>Docker lists the host network without an address, which breaks Prometheus' service discovery.</summary>
    private const string HostVirtualIp = """VirtualIPs: should be ["host"], is null""";

    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        if (PublicStacks.Folder is null)
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
        _cluster = await LabCluster.StartAsync(ClientKind.Docker, 1);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    [Category("Long")]
    public async Task The_stock_client_deploys_each_as_it_does_to_docker()
    {
        var differences = await CompareAsync(client: "");
        Assert.That(differences, Is.Empty, string.Join('\n', differences));
    }

    [Test, Category("Long")]
    public async Task Our_client_creates_the_same_stacks_except_for_intended_differences()
    {
        // The two clients' output differs on purpose. If they agree on whether a stack deploys, the wrapper replays
        // Docker's recorded output, so the script continues by comparing the stack itself.
        var client = Path.Combine(_cluster.Manager.Scratch, "client.py");
        await File.WriteAllTextAsync(client, $"""
            import json, os, shlex, subprocess, sys
            mine = subprocess.run(["{_cluster.Manager.Program}", "--host", "unix://{_cluster.Manager.Socket}", *sys.argv[1:]],
                                  capture_output=True, text=True, stdin=subprocess.DEVNULL)
            code, out, err = mine.returncode, mine.stdout, mine.stderr
            recorded = json.load(open("golden/result.json")) if os.path.exists("golden/result.json") else []
            for step in recorded:
                docker = step["deploy"]
                if shlex.split(step["command"])[1:] == sys.argv[1:] and bool(docker["exit"]) == bool(code):
                    code, out, err = docker["exit"], "\n".join(docker["stdout"]), docker["stderr"]
            sys.stdout.write(out)
            sys.stderr.write(err)
            sys.exit(code)
            """);
        var stacks = PublicStacks.Cases.Select(name => (name, Stack: new DockerStack(Path.Combine(PublicStacks.Folder!, name))))
            .Where(item => !MeantDifferences.IsRefused(item.name, item.Stack.Commands.Any(command => command.IsRefused)));
        foreach (var volume in stacks.SelectMany(item => item.Stack.ExternalVolumes).Distinct())
            await _cluster.Lab.DockerAsync(1, "volume", "create", volume);
        var differences = (await CompareAsync($"python3 {client}")).Where(found => !IsMeant(found.Case, found.Line)).ToArray();
        Assert.That(differences, Is.Empty, string.Join('\n', differences));
    }

    private static bool IsMeant(string name, string line) => line switch
    {
        _ when line.Contains("exit status: should be 1, is 0", StringComparison.Ordinal) =>
            !MeantDifferences.IsRefused(name, byDocker: true),
        _ when line.Contains("exit status: should be 0, is", StringComparison.Ordinal) =>
            MeantDifferences.IsRefused(name, byDocker: false) || MeantDifferences.IsRefusedByManagers(name),
        // As in Docker Compose, the engine creates a folder that no node has. Only a cluster can report that.
        _ when name == "pihole-dotenv" && line.Contains("CreateMountpoint", StringComparison.Ordinal) => true,
        _ => MeantDifferences.Has(name, line),
    };

    /// <param name="client">command that deploys and removes the stacks; empty = docker's</param>
    private async Task<(string Case, string Line)[]> CompareAsync(string client)
    {
        var differences = new List<(string Case, string Line)>();
        foreach (var some in PublicStacks.Cases.Chunk(AtOnce))
        {
            var script = Path.GetFullPath("../check.sh", PublicStacks.Folder!);
            var start = new ProcessStartInfo(script, [$"unix://{_cluster.Manager.Socket}", "-v"]);
            foreach (var name in some)
                start.ArgumentList.Add(Path.Combine(PublicStacks.Folder!, name));
            start.Environment["STACK"] = client;
            start.Environment["WAIT"] = "0"; // a stack is fully readable once it is accepted
            var result = await Programs.RunAsync(start);
            var lines = result.Output.TrimEnd().Split('\n');
            Assert.That(lines.LastOrDefault(), Does.EndWith($" of {some.Length}"), result.ToString());
            var at = "";
            foreach (var line in lines.SkipLast(1))
                if (line.StartsWith("ok ", StringComparison.Ordinal) || line.StartsWith("FAIL ", StringComparison.Ordinal))
                    at = line[5..];
                else if (line.StartsWith(Indent, StringComparison.Ordinal)) // otherwise a message's continuation
                    differences.Add((at, line[Indent.Length..]));
        }
        return [.. differences.Where(found => !found.Line.EndsWith(HostVirtualIp, StringComparison.Ordinal))];
    }
}
