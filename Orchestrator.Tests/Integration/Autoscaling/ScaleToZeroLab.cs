using System.Globalization;
using Orchestrator.Tests.Integration.Gateway;

namespace Orchestrator.Tests.Integration.Autoscaling;

/// <param name="Response">from sending the request to its response</param>
/// <param name="Start">from the creation of the task until its program listened</param>
internal sealed record WakeTimes(TimeSpan Response, TimeSpan Start);

/// <summary>Services with a minimum of 0 in a <see cref="GatewayLab"/>.</summary>
internal static class ScaleToZeroLab
{
    /// <summary>A service at <c>NAME.test</c> with the shortest idle time.</summary>
    public static Task CreateScalingToZeroAsync(this GatewayLab gateway, string name, int host, params string[] flags) =>
        gateway.CreateAsync(
            name, host, 1,
            ["--domain", $"{name}.test", "--domain-tls", "off", "--autoscale", "min=0,max=1", "--autoscale-idle", "5s", .. flags]);

    public static Task WaitAtZeroAsync(this GatewayLab gateway, string service) =>
        Eventually.Get($"no task of {service}", () => gateway.Cluster.Api.TasksAsync(service), tasks => tasks.IsEmpty);

    /// <summary>Sends the first request to a service at zero. All lab hosts share one clock.</summary>
    public static async Task<WakeTimes> WakeAsync(this GatewayLab gateway, string service, int entryHost)
    {
        var sent = TimeProvider.System.GetTimestamp();
        var started = await gateway.Lab.Client.FetchAsync(gateway.Lab.Address(entryHost), $"http://{service}.test/started");
        var response = TimeProvider.System.GetElapsedTime(sent);
        var task = (await gateway.Cluster.Api.TasksAsync(service)).Single();
        var created = DateTimeOffset.Parse((string)task.Json["CreatedAt"]!, CultureInfo.InvariantCulture);
        return new(response, DateTimeOffset.UnixEpoch.AddSeconds(double.Parse(started, CultureInfo.InvariantCulture)) - created);
    }
}
