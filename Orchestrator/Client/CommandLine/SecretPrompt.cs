using System.Text;

namespace Orchestrator.Client.CommandLine;

internal static class SecretPrompt
{
    /// <returns>null without a terminal, or if the user cancels</returns>
    public static string? Read(string prompt)
    {
        if (Console.IsInputRedirected || Console.IsErrorRedirected)
            return null;
        Console.Error.Write(prompt);
        var line = new StringBuilder();
        while (true)
        {
            var key = Console.ReadKey(intercept: true);
            if (key.Key is ConsoleKey.Enter or ConsoleKey.Escape)
            {
                Console.Error.WriteLine();
                return key.Key == ConsoleKey.Enter ? line.ToString() : null;
            }
            if (key.Key == ConsoleKey.Backspace)
                line.Length = Math.Max(0, line.Length - 1);
            else if (!char.IsControl(key.KeyChar))
                line.Append(key.KeyChar);
        }
    }
}
