namespace Orchestrator.Tests.Integration.Queues;

/// <summary>The example of the DRF paper on a real daemon. Generic resources stand for its 9 CPUs and 18 GB.</summary>
[NonParallelizable]
internal sealed class QueueDaemonTests
{
    [Test]
    public Task Three_and_two_tasks_run() => RunAsync(arriveTogether: true);

    [Test, Category("Long")]
    public Task Three_and_two_tasks_run_after_one_queue_has_filled_the_cluster() => RunAsync(arriveTogether: false);

    private static async Task RunAsync(bool arriveTogether)
    {
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Hostname = "m1", MoreArguments = ["--generic-resource", "cores=9", "--generic-resource", "gb=18"],
        });
        await daemon.InitAsync();
        await OutAsync($"namespace create {(arriveTogether ? "--weight 1" : "--reclaim fair-share")} blue");
        if (arriveTogether)
            await OutAsync("node update --availability pause m1");
        await CreateAsync("default", "cores=3", "gb=1");
        await AwaitAsync("queue ls --format {{.Waiting}}", arriveTogether ? "0 5" : "0 2");
        await CreateAsync("blue", "cores=1", "gb=4");
        if (arriveTogether)
        {
            await AwaitAsync("queue ls --format {{.Waiting}}", "5 5");
            await OutAsync("node update --availability active m1");
        }
        await AwaitAsync("-n blue service ls --format {{.Replicas}}", "3/5");
        await AwaitAsync("service ls --format {{.Replicas}}", "2/5");
        await AwaitAsync("queue ls --format {{.Allocated}}/{{.Share}}", "cores=3,gb=12/66.7% cores=6,gb=2/66.7%");

        async Task<string> OutAsync(string line) => (await daemon.SwarmnetAsync(line.Split(' '))).Succeeded().Replace('\n', ' ');

        Task AwaitAsync(string line, string expected) => Eventually.Get(expected, () => OutAsync(line), text => text == expected);

        Task CreateAsync(string space, string cores, string memory) => OutAsync(
            $"-n {space} service create -d --name app --replicas 5 --network host --generic-resource {cores} --generic-resource {memory} sleep 600");
    }
}
