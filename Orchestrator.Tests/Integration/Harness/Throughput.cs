using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Measures TCP transfers between the network namespaces of tasks.</summary>
internal static class Throughput
{
    /// <summary>
    /// Sends 1.5 s of data at the limit, split over all addresses. A busy machine can only slow a transfer down, so
    /// every attempt must stay below the upper bound, and one must reach the lower bound.
    /// </summary>
    /// <param name="limit">bits per second</param>
    /// <param name="addresses">of the receiver</param>
    public static async Task AssertLimitAsync(long limit, NetworkSpace sender, NetworkSpace receiver, params string[] addresses)
    {
        var rate = await Eventually.Get(
            $"90% of {limit} bit/s", () => MeasureAsync(limit * 3 / 16, sender, receiver, addresses), seen => seen >= 0.9 * limit);
        TestContext.Out.WriteLine($"{rate:0} of {limit} bit/s");
        Assert.That(rate, Is.AtMost(1.1 * limit));
    }

    /// <returns>bits per second</returns>
    public static async Task<double> MeasureAsync(long bytes, NetworkSpace sender, NetworkSpace receiver, params string[] addresses)
    {
        using var patience = new CancellationTokenSource(Eventually.Patience);
        var start = TimeProvider.System.GetTimestamp();
        var received = await Task.WhenAll(addresses.Select(address => TransferAsync(IPAddress.Parse(address), patience.Token)));
        return received.Sum() * 8 / TimeProvider.System.GetElapsedTime(start).TotalSeconds;

        async Task<long> TransferAsync(IPAddress address, CancellationToken ct)
        {
            using Socket listener = receiver.Tcp(address.AddressFamily), source = sender.Tcp(address.AddressFamily);
            listener.Bind(new IPEndPoint(address, 0));
            listener.Listen();
            await source.ConnectAsync(listener.LocalEndPoint!, ct);
            await using var input = new NetworkStream(await listener.AcceptAsync(ct), ownsSocket: true);
            await using var output = new NetworkStream(source);
            var data = new byte[bytes / addresses.Length];
            await Task.WhenAll(output.WriteAsync(data, ct).AsTask(), input.ReadExactlyAsync(data, ct).AsTask());
            return data.Length;
        }
    }
}
