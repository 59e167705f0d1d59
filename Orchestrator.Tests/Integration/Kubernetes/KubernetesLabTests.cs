using NUnit.Framework.Interfaces;

namespace Orchestrator.Tests.Integration.Kubernetes;

/// <summary>The manifests of <c>samples/kubernetes</c> on three hosts. The applications start together, to save time.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class KubernetesLabTests
{
    private const string Timeout = "--timeout=110s";

    private static readonly int[] Hosts = [1, 2, 3];
    private static readonly string Samples = $"{Programs.RepositoryRoot}/samples/kubernetes";

    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task DeployAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts.Length);
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(Hosts.Select(async host =>
        {
            await _cluster.Lab.DockerAsync(host, "load", "-qi", images);
            await _cluster.Lab.DockerAsync(host, "tag", "nginx:1.26", "nginx:1.27");
        }));
        await RunAsync("stack", "deploy", "-d", "-c", $"{Samples}/etcd", "store");
        await RunAsync("stack", "deploy", "-d", "-c", $"{Samples}/web", "site");
        string[] files = ["secret", "claim", "deployment", "service"];
        foreach (var file in files)
            await RunAsync("apply", "-f", $"{Samples}/postgres/{file}.yaml");
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TearDown]
    public async Task ReportFailureAsync()
    {
        if (TestContext.CurrentContext.Result.Outcome.Status != TestStatus.Failed)
            return;
        await TestContext.Out.WriteLineAsync((await _cluster.RunAsync("get", "all", "-o", "wide")).All);
        string[] stacks = ["store", "site", "applied"];
        foreach (var stack in stacks)
            await TestContext.Out.WriteLineAsync((await _cluster.RunAsync("stack", "ps", "--no-trunc", stack)).All
                + (await _cluster.RunAsync("stack", "logs", "--tail", "5", stack)).All);
    }

    [Test]
    public async Task The_textbook_session_works()
    {
        Assert.That(await RunAsync("apply", "-f", $"{Samples}/deployment.yaml"), Is.EqualTo("deployment.apps/nginx created"));
        await RunAsync("rollout", "status", Timeout, "deployment", "nginx");
        Assert.That(await RunAsync("get", "deployment"), Does.Match(@"NAME +READY +UP-TO-DATE +AVAILABLE +AGE\nnginx +3/3 +3 +3 +\d"));
        Assert.That(await RunAsync("get", "pods", "-l", "app=nginx", "-o", "wide"), Does.Contain("host1").And.Contain("host2").And.Contain("host3"));
        Assert.That(await RunAsync("logs", "nginx.2"), Does.Not.Contain("nginx.2"));

        var changed = Path.Combine(_cluster.Manager.Scratch, "deployment.yaml");
        await File.WriteAllTextAsync(changed, (await File.ReadAllTextAsync($"{Samples}/deployment.yaml")).Replace("1.26", "1.27", StringComparison.Ordinal));
        Assert.That(await RunAsync("apply", "-f", changed), Is.EqualTo("deployment.apps/nginx configured"));
        Assert.That(await RunAsync("rollout", "status", Timeout, "deployment/nginx"), Is.EqualTo("deployment \"nginx\" successfully rolled out"));
        Assert.That(await RunAsync("get", "deployment", "nginx"), Does.Match("3/3 +3 +3 "));
        Assert.That(await RunAsync("get", "pods", "-l", "app=nginx", "-o", "json"), Does.Contain("nginx:1.27").And.Not.Contain("nginx:1.26"));

        Assert.That(await RunAsync("delete", "deployment", "nginx"), Is.EqualTo("deployment.apps \"nginx\" deleted"));
        Assert.That(await RunAsync("get", "pods", "-l", "app=nginx"), Is.Empty);
    }

    [Test]
    [Category("Long")]
    public async Task Etcd_members_find_each_other_through_the_headless_Service()
    {
        await RunAsync("rollout", "status", Timeout, "statefulset/etcd");
        await RunAsync("exec", "store_etcd.1", "--", "etcdctl", "--endpoints", "etcd-1.etcd:2379", "put", "greeting", "hello");
        Assert.That(
            await RunAsync("exec", "store_etcd.2", "etcdctl", "--endpoints", "etcd-2.etcd.default.svc.cluster.local:2379", "get", "--print-value-only", "greeting"),
            Is.EqualTo("hello"));
        Assert.That(await RunAsync("stack", "diff", "-c", $"{Samples}/etcd", "store"), Is.EqualTo("Nothing would change."));
    }

    [Test]
    [Category("Long")]
    public async Task PostgreSQL_takes_its_password_from_the_Secret_and_its_data_outlives_the_objects()
    {
        await RunAsync("rollout", "status", Timeout, "deployment/postgres");
        await QueryAsync("CREATE TABLE kept AS SELECT 42");
        Assert.That(await RunAsync("service", "inspect", "postgres"), Does.Not.Contain("change-me"));
        var deleted = await _cluster.RunAsync("delete", "-f", $"{Samples}/postgres");
        Assert.That(deleted.All, Does.Contain("To delete the data: swarmnet volume rm postgres-data"));
        await RunAsync("apply", "-f", $"{Samples}/postgres");
        await RunAsync("rollout", "status", Timeout, "deployment/postgres");
        Assert.That(await QueryAsync("SELECT * FROM kept"), Is.EqualTo("42"));

        Task<string> QueryAsync(string sql) => RunAsync("exec", "postgres.1", "psql", "-h", "db", "-U", "postgres", "-wAtc", sql);
    }

    [Test]
    public async Task Nginx_serves_the_files_of_its_init_container_and_its_sidecar_through_the_Ingress()
    {
        await RunAsync("stack", "deploy", Timeout, "-c", $"{Samples}/web", "site");
        Assert.That(await RunAsync("get", "pods", "-l", "app=web"), Does.Match(@"site_web.1 +2/2 +Running .*\nsite_web.2 +2/2 +Running "));
        foreach (var host in Hosts)
        {
            await WaitForAsync(host, "/", "written by the init container");
            await WaitForAsync(host, "/time", "the sidecar says");
        }
        Assert.That(await RunAsync("exec", "site_web.1", "wget", "-qO-", "http://web/"), Is.EqualTo("written by the init container"));

        Task WaitForAsync(int host, string path, string text) => Eventually.Get(
            $"{path} through the gateway of host{host}",
            () => _cluster.Lab.ClientAsync("curl", "-sSm5", "-H", "Host: web.example.com", $"http://{_cluster.Lab.Address(host)}{path}"),
            response => response.Output.StartsWith(text, StringComparison.Ordinal));
    }

    private async Task<string> RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();
}
