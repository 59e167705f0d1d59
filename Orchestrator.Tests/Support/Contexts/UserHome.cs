using System.Diagnostics;
using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Support.Contexts;

/// <summary>A user's home directory and environment, in which commands run.</summary>
internal sealed class UserHome : IDisposable
{
    public UserHome() => Variables["HOME"] = Root;

    public string Root { get; } = Directory.CreateTempSubdirectory("swarmnet-home-").FullName;

    public Dictionary<string, string> Variables { get; } = [];

    public string Input { get; set; } = "";

    public string FileOf(string context) => Path.Combine(Root, ".config/swarmnet/contexts", $"{context}.json");

    public string Write(string name, string content)
    {
        File.WriteAllText(Path.Combine(Root, name), content);
        return Path.Combine(Root, name);
    }

    /// <summary>Runs in this process.</summary>
    public Task<CliOutcome> RunAsync(params string[] arguments) => CliRun.RunAsync(Apply, arguments);

    public async Task<string> SucceedAsync(params string[] arguments)
    {
        var outcome = await RunAsync(arguments);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out.TrimEnd();
    }

    public CliContext Apply(CliContext context)
    {
        var input = new MemoryStream(Encoding.UTF8.GetBytes(Input)); // can be read only once
        return context with
        {
            Variable = Variables.GetValueOrDefault, Folder = Root, Clock = TimeProvider.System, OpenInput = () => input,
        };
    }

    public ProcessStartInfo StartInfo(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { WorkingDirectory = Root };
        foreach (var name in (string[])["XDG_CONFIG_HOME", "XDG_RUNTIME_DIR", "DOCKER_HOST", "DOCKER_CONFIG", "DOCKER_CONTEXT"])
            start.Environment.Remove(name);
        foreach (var (name, value) in Variables)
            start.Environment[name] = value;
        return start;
    }

    public Task<ProgramResult> SwarmnetAsync(params string[] arguments) => Programs.RunAsync(StartInfo(Programs.Swarmnet, arguments));

    public Task<ProgramResult> DockerAsync(params string[] arguments) => Programs.RunAsync(StartInfo("docker", arguments));

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
