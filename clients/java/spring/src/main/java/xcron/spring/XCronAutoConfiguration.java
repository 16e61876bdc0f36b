package xcron.spring;

import org.springframework.context.annotation.Import;

/** What Spring Boot and {@link EnableXCron} import. */
@Import(Beans.class)
public class XCronAutoConfiguration {
}
