using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

internal static class ChannelEnd
{
    /// <summary>Completes the channel when its producer ends, and passes any exception to the reader.</summary>
    public static async Task EndWithAsync<T>(this ChannelWriter<T> writer, Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        writer.TryComplete(work.Exception?.InnerException);
    }
}
