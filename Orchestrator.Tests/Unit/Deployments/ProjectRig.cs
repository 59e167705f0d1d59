using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A <see cref="DeploymentRig"/> whose client has a project folder.</summary>
internal sealed class ProjectRig(DeploymentRig rig) : IAsyncDisposable
{
    public DeploymentRig Rig => rig;

    public Dictionary<string, string> Files { get; } = [];

    public static async Task<ProjectRig> StartAsync()
    {
        var project = new ProjectRig(await DeploymentRig.StartAsync());
        await project.Rig.Host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        project.Rig.Customize = context => context with
        {
            Folder = "/shop",
            ReadFile = path => Encoding.UTF8.GetBytes(
                project.Files.GetValueOrDefault(Path.GetRelativePath("/shop", path)) ?? throw new FileNotFoundException(path)),
        };
        return project;
    }

    public Task<CliOutcome> TryDeployAsync(string compose, string variables = "", string arguments = "shop")
    {
        (Files["compose.yaml"], Files[".env"]) = (compose, variables);
        return rig.RunAsync($"stack deploy -d --resolve-image never {arguments}");
    }

    public async Task DeployAsync(string compose, string variables = "", string arguments = "shop")
    {
        var outcome = await TryDeployAsync(compose, variables, arguments);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    public ValueTask DisposeAsync() => rig.DisposeAsync();
}
