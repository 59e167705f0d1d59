using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

internal static class ChannelEnd
{
    /// <summary>The channel ends with the work that writes to it: its reader hears why it failed.</summary>
    public static async Task EndWithAsync<T>(this ChannelWriter<T> writer, Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        writer.TryComplete(work.Exception?.InnerException);
    }
}
