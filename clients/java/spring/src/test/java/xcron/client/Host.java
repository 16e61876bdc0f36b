package xcron.client;

import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.EnumSet;
import javax.servlet.DispatcherType;
import javax.servlet.Filter;
import javax.servlet.FilterChain;
import javax.servlet.FilterConfig;
import javax.servlet.ServletException;
import javax.servlet.ServletRequest;
import javax.servlet.ServletResponse;
import javax.sql.DataSource;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.FilterHolder;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.core.io.support.ResourcePropertySource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.web.context.WebApplicationContext;
import org.springframework.web.context.support.AnnotationConfigWebApplicationContext;
import org.springframework.web.servlet.DispatcherServlet;
import org.springframework.web.servlet.config.annotation.EnableWebMvc;
import xcron.spring.EnableXCron;

/** What the pages leave to the reader: a web server, a database, and a login filter while the file "login" exists. */
public final class Host {
    private Host() {
    }

    /** Takes the port, and the classes of the application. */
    public static void main(String[] arguments) throws Exception {
        AnnotationConfigWebApplicationContext context = new AnnotationConfigWebApplicationContext();
        context.getEnvironment().getPropertySources().addLast(new ResourcePropertySource("file:shop.properties"));
        context.register(Web.class, Database.class);
        for (int index = 1; index < arguments.length; index++) {
            context.register(Class.forName(arguments[index]));
        }
        context.registerShutdownHook();
        serve(context, Integer.parseInt(arguments[0]), "/");
    }

    static Server serve(WebApplicationContext context, int port, String contextPath) throws Exception {
        ServletHolder spring = new ServletHolder(new DispatcherServlet(context));
        spring.setInitOrder(1);
        ServletContextHandler web = new ServletContextHandler();
        web.setContextPath(contextPath);
        web.addServlet(spring, "/");
        web.addFilter(new FilterHolder(new Login()), "/*", EnumSet.of(DispatcherType.REQUEST));
        Server server = new Server(new InetSocketAddress("127.0.0.1", port));
        server.setHandler(web);
        server.start();
        return server;
    }

    @Configuration
    @EnableWebMvc
    @EnableXCron
    static class Web {
    }

    @Configuration
    @EnableTransactionManagement
    static class Database {
        @Bean
        DataSource dataSource(Environment environment) {
            return new DriverManagerDataSource(environment.getRequiredProperty("DATABASE_URL"));
        }

        @Bean
        JdbcTemplate db(DataSource source) {
            return new JdbcTemplate(source);
        }

        @Bean
        DataSourceTransactionManager transactions(DataSource source) {
            return new DataSourceTransactionManager(source);
        }
    }

    private static final class Login implements Filter {
        @Override
        public void init(FilterConfig config) {
        }

        @Override
        public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain)
            throws IOException, ServletException {
            if (new File("login").exists()) {
                response.getWriter().print("Please sign in");
            } else {
                chain.doFilter(request, response);
            }
        }

        @Override
        public void destroy() {
        }
    }
}
