namespace Orchestrator.Tests.Integration.Applications;

/// <summary>
/// Applications with Compose files in the shape of their own guides go through a deployment, an update, a backup, a
/// restore, a drain and a reboot.
/// </summary>
[Category("Lab"), Category("Long"), Category("Quiet")]
[NonParallelizable]
internal sealed class RealApplicationTests
{
    private const string State = """
        set +e; swarmnet node ls; swarmnet volume ls; swarmnet stack ps --no-trunc app
        for service in $(swarmnet service ls -q); do swarmnet service logs --tail 10 $service; done
        """;

    [Test]
    public Task MongoDB_with_one_member_loses_no_write() => RunAsync(MongoDb.OneMember);

    [Test]
    public Task MongoDB_with_three_members_loses_no_write() => RunAsync(MongoDb.ThreeMembers);

    [Test]
    public Task Distributed_MinIO_loses_no_object() => RunAsync(Minio.Distributed);

    [Test]
    public Task RabbitMQ_loses_no_confirmed_message() => RunAsync(RabbitMq.Broker);

    [Test]
    public Task Gitea_loses_no_pushed_commit() => RunAsync(Gitea.Server);

    [Test]
    public Task Django_with_a_worker_and_migrations_loses_no_order() => RunAsync(Django.Shop);

    private static async Task RunAsync(Application application)
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, ApplicationLab.Hosts.Length);
        var lab = new ApplicationLab(cluster, application);
        await lab.InstallAsync();
        try
        {
            await new ApplicationScenario(lab, application).RunAsync();
        }
        catch (Exception failure) when (failure is AssertionException or TimeoutException)
        {
            await TestContext.Out.WriteLineAsync((await lab.TryAdministerAsync(State)).All);
            Assert.Fail(failure.ToString()); // a recorded failure makes the daemons print their logs
        }
    }
}
