using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Usage.History;
using Orchestrator.Manager.Usage.History;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Autoscaling.Forecasting;

/// <summary>From the history's files, through the API, to the command.</summary>
internal sealed class ForecastExplanationTests
{
    [Test]
    public async Task Explain_shows_whether_the_forecast_is_in_use_with_its_numbers()
    {
        var (folder, time) = (Directory.CreateTempSubdirectory("forecast"), new FakeTimeProvider());
        try
        {
            time.Advance(TimeSpan.FromMinutes(1));
            using var history = new HistoryStore(Path.Combine(folder.FullName, "history"), time, NullLogger.Instance)
            {
                MeasureDisk = _ => new DiskSpace(1L << 41, 1L << 40, 0, 0),
            };
            await using var cluster = await ManifestCluster.StartAsync();
            await cluster.OkAsync("service create -d --no-resolve-image --name web --autoscale max=9,cpu=2,predict=true app");
            cluster.Host.Context.Manager = cluster.Host.Context.Manager! with { History = history, Time = time };
            Assert.That(await cluster.OkAsync("explain service web"),
                Does.Contain("cpu forecast not in use: too little history"));

            var (key, midnight) = (HistoryRow.KeyOf(cluster.Service("web").Id), time.GetUtcNow().ToUnixTimeSeconds() - 60);
            var values = new float[HistoryRow.Metrics];
            for (var start = midnight - (3 * 86_400); start < midnight; start += 300)
            {
                Array.Fill(values, start % 86_400 < 3600 ? 8 : 1);
                history.Append(HistoryTier.Coarsest, start, [HistoryRow.Of(key, values)]);
            }

            Assert.That(await cluster.OkAsync("explain service web"), Does.Match(
                @"cpu forecast in use: 8 cores predicted \(daily model, error 0\.\d+ cores, naive error 0\.\d+ cores, "
                + @"start time 60s\)\n  the forecast needs 4\n"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
