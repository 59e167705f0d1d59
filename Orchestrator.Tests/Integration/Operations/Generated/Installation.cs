namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Deploys the stack <c>shop</c>, and creates the services <c>tool</c> and <c>edge</c> with flags.</summary>
internal static class Installation
{
    /// <returns>the deployed commit</returns>
    public static async Task<Project> RunAsync(Hosts hosts, Setup setup)
    {
        var project = new Project(setup, 0);
        project.CheckOut(hosts.Folder);
        var log = $"exec busybox httpd -f -vv -p 8000 -h {hosts.Lab.Pages} >>{hosts.Folder}/reports 2>&1";
        hosts.Lab.StartInClient("sh", "-c", log).Dispose();
        await hosts.EnsureAsync($"export DOCKER_HOST=unix://{hosts.Lab.Socket(Hosts.Builder)}; "
            + $"docker build -qt {Project.Image} checkout-0 && swarmnet image push -q {Project.Image}");
        await hosts.EnsureAsync("""
            echo "ann:$(openssl passwd -apr1 one)" | swarmnet secret create users - && date +%N >password &&
            swarmnet secret create restic password && echo salt0 | swarmnet secret create salt - &&
            echo motd0 | swarmnet config create motd - && echo 'Back soon' | swarmnet config create sorry - &&
            swarmnet node update --label-add tool=yes host1 && swarmnet node update --label-add tool=yes host2
            """);
        const string Create = "swarmnet service create -q --max-unavailable 1 --env VERSION=0";
        await Task.WhenAll(
            hosts.EnsureAsync(DeploymentOperations.CommandFor(project), Actor.Pipeline),
            hosts.EnsureAsync($"{Create} --name tool --domain {Visitors.Tool}=80 --replicas 2 --env START=3 "
                + $"--constraint node.labels.tool==yes {Project.Image} app web"),
            hosts.EnsureAsync($"{Create} --name edge --domain {Visitors.Edge}=80 --mode global "
                + $"--update-failure-action rollback {Project.Image} app web"));
        return project;
    }
}
